"""What concerns all products: the manual, the packages, the commands' shared behaviour and the scripts."""
