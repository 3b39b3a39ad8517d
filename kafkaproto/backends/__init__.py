"""The three implementations of the codec, which ``kafkaproto.codec`` chooses among. All are built from layouts."""
