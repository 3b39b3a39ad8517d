"""The last stage: an assessment as text, Markdown or JSON. All decisions are made by the earlier stages."""
