"""The parts of the HTML report. Each function returns markup, and escapes the text that it gets."""
