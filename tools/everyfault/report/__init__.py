"""The results of all cases, as text, JSON, HTML and JUnit XML."""
