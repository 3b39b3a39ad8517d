"""Settings of Sphinx for the site."""

project = "kafkaproto"
copyright = "The authors of kafkaproto. Kafka is a trademark of the Apache Software Foundation"  # noqa: A001
extensions = ["myst_parser", "sphinx.ext.autodoc", "sphinx_copybutton"]
html_theme = "furo"
html_title = "kafkaproto and mock-controller"
html_show_sphinx = False
html_static_path = ["static"]
html_css_files = ["site.css"]
copybutton_prompt_text = r"\$ |>>> |\.\.\. "
"""The button copies only the commands of a block with prompts. Even an empty line would answer a confirmation."""
copybutton_prompt_is_regexp = True
copybutton_line_continuation_character = "\\"
copybutton_copy_empty_lines = False
smartquotes = False
"""Smart quotes would turn the two hyphens of an option into a dash."""
myst_heading_anchors = 3
default_role = "code"
"""Docstrings write names in single backticks."""
autodoc_typehints = "signature"
autodoc_default_options = {"undoc-members": False}
