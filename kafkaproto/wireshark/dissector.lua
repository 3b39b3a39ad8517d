-- Interprets the generated tables above. No message has code of its own, and only features that Lua 5.2 and 5.4 share
-- are used.
--
-- FIELDS[row]  = {row of the enclosing struct's field, name, type, key in NAMES}
-- STRUCTS[row] = {nodes in the order of their bytes, tagged nodes by tag}; only flexible versions have tags
-- APIS[key]    = {name, requests, responses, labels of removed versions}; the last three are indexed by version, and
--                each request or response is {header row, body row}
--
-- A node begins with its form. A capital letter selects the encoding of flexible versions, whose lengths are varints.
--   {"n", field}   a value of fixed size        {"a", node}           an array of such nodes
--   {"s", field}   a string                     {"r", field, struct}  a struct
--   {"b", field}   bytes                        {"o", field, struct}  a struct that may be null

-- The columns of those tables.
local FIELD_PARENT, FIELD_NAME, FIELD_TYPE, FIELD_NAMES = 1, 2, 3, 4
local STRUCT_NODES, STRUCT_TAGS = 1, 2
local API_NAME, API_REQUESTS, API_RESPONSES, API_LABELS = 1, 2, 3, 4
local MESSAGE_HEADER, MESSAGE_BODY = 1, 2
local NODE_FORM, NODE_FIELD, NODE_STRUCT = 1, 2, 3
local ARRAY_ELEMENT = 2

local NO_PARENT = 0

local SIZES = {
  bool = 1, int8 = 1, int16 = 2, uint16 = 2, int32 = 4, uint32 = 4, int64 = 8, float64 = 8, uuid = 16,
}
-- The types that Wireshark shows under another name.
local WIRESHARK_TYPES = {float64 = "double", uuid = "string"}

local SASL_HANDSHAKE_KEY = 17
local API_VERSIONS_KEY = 18
local UNSUPPORTED_VERSION = 35

local LENGTH_BYTES = 4
-- The shortest frames that have a correlation id.
local MIN_REQUEST_BYTES = 12
local MIN_RESPONSE_BYTES = 8
-- No Kafka frame is this long. Read as a length, the first bytes of TLS and of any text are larger.
local FRAME_LENGTH_LIMIT = 0x10000000

local MAX_ERRORS_IN_SUMMARY = 3

local kafka = Proto("kafkaproto", "Kafka protocol (kafkaproto)")

-- Fields --------------------------------------------------------------------------------------------------------------

local filter_paths = {}
local proto_fields = {}
local header_fields = {}
for row, field in ipairs(FIELDS) do
  local parent = field[FIELD_PARENT]
  local name = field[FIELD_NAME]
  local field_type = field[FIELD_TYPE]
  filter_paths[row] = (filter_paths[parent] or "kafkaproto") .. "." .. name

  -- Messages and structs have the type "none". They only contribute to the paths of their fields.
  if field_type ~= "none" then
    local create_field = ProtoField[WIRESHARK_TYPES[field_type] or field_type]
    if field_type:find("int") then
      proto_fields[row] = create_field(filter_paths[row], name, base.DEC, NAMES[field[FIELD_NAMES]])
    else
      proto_fields[row] = create_field(filter_paths[row], name)
    end
    if parent == NO_PARENT then header_fields[name] = proto_fields[row] end
  end
end

local api_name_field = ProtoField.string("kafkaproto.api", "api")
local length_field = ProtoField.int32("kafkaproto.length", "length")
local request_in_field = ProtoField.framenum("kafkaproto.request_in", "request in", base.NONE, frametype.REQUEST)
local broken_expert = ProtoExpert.new("kafkaproto.broken", "Broken", expert.group.PROTOCOL, expert.severity.ERROR)
local removed_field = ProtoField.string("kafkaproto.removed", "API version")

local all_fields = {api_name_field, length_field, request_in_field, removed_field}
for _, field in pairs(proto_fields) do all_fields[#all_fields + 1] = field end
kafka.fields = all_fields
kafka.experts = {broken_expert}

-- Numbers and texts ---------------------------------------------------------------------------------------------------

-- Abort the message because of invalid bytes. `dissect_message` catches this error.
local function fail(offset, reason)
  error({offset = offset, reason = reason})
end

local function require_bytes(bytes, offset, size)
  local remaining = bytes:len() - offset
  if size > remaining then fail(offset, size .. " bytes are needed, and " .. remaining .. " left") end
end

-- These are literals, since 2 ^ 32 is a float in Lua 5.4, and would be shown with a decimal point.
local TWO_TO_THE_32 = 4294967296
local TWO_TO_THE_31 = 2147483648

-- Return an unsigned varint, and the offset after it.
local function read_varint(bytes, offset)
  local value = 0
  local weight = 1
  for position = offset, offset + 4 do
    require_bytes(bytes, position, 1)
    local byte = bytes(position, 1):uint()
    value = value + byte % 128 * weight
    -- As in Kafka, the bits above 32 are ignored.
    if byte < 128 then return value % TWO_TO_THE_32, position + 1 end
    weight = weight * 128
  end
  fail(offset, "a varint of more than 5 bytes")
end

-- Return the length or count that starts a node of this form, which is negative for null, and the offset after it.
local function read_length(bytes, offset, form)
  local is_flexible = form == form:upper()
  if is_flexible then
    local value, next_offset = read_varint(bytes, offset)
    if value >= TWO_TO_THE_31 then value = value - TWO_TO_THE_32 end
    return value - 1, next_offset
  end

  local size = SIZES.int32
  if form == "s" then size = SIZES.int16 end
  require_bytes(bytes, offset, size)
  return bytes(offset, size):int(), offset + size
end

local BASE64_DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
local UUID_DIGIT_COUNT = 22

-- Format a UUID as Kafka's tools do: as URL-safe base64 without padding.
local function format_uuid(range)
  local digits = {}
  -- Lua 5.2 has no bit operators. `pending` holds the bits that are in no digit yet, and is less than `scale`.
  local pending = 0
  local scale = 1
  -- Two zero bytes after the UUID complete its last digit.
  for index = 0, SIZES.uuid + 1 do
    local byte = 0
    if index < SIZES.uuid then byte = range(index, 1):uint() end
    pending = pending * 256 + byte
    scale = scale * 256
    while scale >= 64 do
      scale = scale / 64
      local digit = math.floor(pending / scale)
      pending = pending - digit * scale
      digits[#digits + 1] = BASE64_DIGITS:sub(digit + 1, digit + 1)
    end
  end
  return table.concat(digits, "", 1, UUID_DIGIT_COUNT)
end

-- Nodes ---------------------------------------------------------------------------------------------------------------

-- The reader of each form. A reader adds the node at `offset` to `tree`, and returns the offset after it. It may also
-- return the value as text, which labels a struct that has this node as its first field.
--
-- `state` belongs to the message. `state.errors` has the names of its error codes so far, and `state.field_row` is the
-- field that is being read.
local readers = {}

-- This is defined below, since structs and nodes are mutually recursive.
local read_struct

local function read_node(bytes, offset, tree, node, state)
  state.field_row = node[NODE_FIELD]
  local reader = readers[node[NODE_FORM]:lower()]
  return reader(bytes, offset, tree, node, state)
end

function readers.n(bytes, offset, tree, node, state)
  local row = node[NODE_FIELD]
  local field_type = FIELDS[row][FIELD_TYPE]
  local size = SIZES[field_type]
  require_bytes(bytes, offset, size)
  local range = bytes(offset, size)
  if field_type == "uuid" then
    local text = format_uuid(range)
    tree:add(proto_fields[row], range, text)
    return offset + size, text
  end

  tree:add(proto_fields[row], range)
  -- `range:int` reads at most four bytes.
  if size > SIZES.int32 then return offset + size end
  local value = range:int()
  if FIELDS[row][FIELD_NAMES] == "errors" and value ~= 0 then
    state.errors[#state.errors + 1] = NAMES.errors[value] or ("error " .. value)
  end
  return offset + size, tostring(value)
end

function readers.s(bytes, offset, tree, node)
  local row = node[NODE_FIELD]
  local size, start = read_length(bytes, offset, node[NODE_FORM])
  if size < 0 then
    tree:add(bytes(offset, start - offset), FIELDS[row][FIELD_NAME] .. ": null")
    return start
  end

  require_bytes(bytes, start, size)
  local text = ""
  if size > 0 then text = bytes(start, size):string(ENC_UTF_8) end
  tree:add(proto_fields[row], bytes(offset, start - offset + size), text)
  return start + size, text
end

function readers.b(bytes, offset, tree, node)
  local row = node[NODE_FIELD]
  local size, start = read_length(bytes, offset, node[NODE_FORM])
  require_bytes(bytes, start, size)
  if size > 0 then
    tree:add(proto_fields[row], bytes(start, size))
    return start + size
  end

  local description = "empty"
  if size < 0 then description = "null" end
  tree:add(bytes(offset, start - offset), FIELDS[row][FIELD_NAME] .. ": " .. description)
  return start
end

function readers.a(bytes, offset, tree, node, state)
  local count, start = read_length(bytes, offset, node[NODE_FORM])
  local element = node[ARRAY_ELEMENT]
  state.field_row = element[NODE_FIELD]
  local name = FIELDS[state.field_row][FIELD_NAME]
  local remaining = bytes:len() - start
  if count > remaining then
    fail(offset, "an array of " .. count .. " elements, and " .. remaining .. " bytes left")
  end

  local description
  if count < 0 then
    description = "null"
  elseif count == 1 then
    description = "1 element"
  else
    description = count .. " elements"
  end
  local subtree = tree:add(bytes(offset, start - offset), name .. ": " .. description)

  offset = start
  for index = 0, count - 1 do
    if element[NODE_FORM] == "r" then
      offset = read_struct(bytes, offset, subtree, "[" .. index .. "]", element[NODE_STRUCT], state)
    else
      offset = read_node(bytes, offset, subtree, element, state)
    end
  end
  return offset
end

function readers.r(bytes, offset, tree, node, state)
  local name = FIELDS[node[NODE_FIELD]][FIELD_NAME]
  return read_struct(bytes, offset, tree, name, node[NODE_STRUCT], state)
end

function readers.o(bytes, offset, tree, node, state)
  local is_null, start
  if node[NODE_FORM] == "O" then
    local marker
    marker, start = read_varint(bytes, offset)
    is_null = marker == 0
  else
    require_bytes(bytes, offset, 1)
    is_null = bytes(offset, 1):int() < 0
    start = offset + 1
  end

  if is_null then
    tree:add(bytes(offset, start - offset), FIELDS[node[NODE_FIELD]][FIELD_NAME] .. ": null")
    return start
  end
  return readers.r(bytes, start, tree, node, state)
end

local function read_tagged_fields(bytes, offset, tree, nodes_by_tag, state)
  local count
  state.field_row = nil
  count, offset = read_varint(bytes, offset)
  for _ = 1, count do
    local start = offset
    local tag, size
    tag, offset = read_varint(bytes, offset)
    size, offset = read_varint(bytes, offset)
    if nodes_by_tag[tag] then
      -- As in Kafka, the size of a known field is ignored.
      offset = read_node(bytes, offset, tree, nodes_by_tag[tag], state)
    else
      require_bytes(bytes, offset, size)
      offset = offset + size
      tree:add(bytes(start, offset - start), "tag " .. tag .. ": " .. size .. " bytes")
    end
  end
  return offset
end

-- Add the fields of a struct directly to `tree`. Return the offset after them, and the first field's text, if any.
local function read_fields(bytes, offset, tree, struct_row, state)
  local struct = STRUCTS[struct_row]
  local text, first_text
  for index, node in ipairs(struct[STRUCT_NODES]) do
    offset, text = read_node(bytes, offset, tree, node, state)
    if index == 1 then first_text = text end
  end
  if struct[STRUCT_TAGS] then offset = read_tagged_fields(bytes, offset, tree, struct[STRUCT_TAGS], state) end
  return offset, first_text
end

-- Add a struct as a subtree that is labelled with its first field. Return the offset after it.
read_struct = function(bytes, offset, tree, name, struct_row, state)
  require_bytes(bytes, offset, 1)
  local subtree = tree:add(bytes(offset), name)
  local end_offset, first_text = read_fields(bytes, offset, subtree, struct_row, state)
  subtree:set_len(end_offset - offset)
  -- Wireshark escapes control characters in the values of fields, but not in labels.
  if first_text then subtree:append_text(": " .. first_text:gsub("%c", ".")) end
  return end_offset
end

-- Requests and responses ----------------------------------------------------------------------------------------------

-- Wireshark dissects a packet again whenever it is viewed, in any order. So each frame is identified only once, during
-- the first pass in capture order, and the result is cached by the frame's location.
local frames_by_location = {}
-- For each TCP stream, the requests that await a response, by correlation id.
local streams = {}
local get_stream_number = Field.new("tcp.stream")

function kafka.init()
  frames_by_location = {}
  streams = {}
end

-- Return the description of a request frame and store it for the response, or return nil if it is not a known request.
local function identify_request(bytes, pinfo, stream)
  if bytes:len() < MIN_REQUEST_BYTES then return nil end
  local key = bytes(4, 2):int()
  local version = bytes(6, 2):int()
  local correlation_id = bytes(8, 4):int()

  local api = APIS[key]
  local layout = api and api[API_REQUESTS][version]
  if not layout then return nil end
  -- After version 0 of SaslHandshake, SASL tokens are sent without a Kafka header.
  if key == SASL_HANDSHAKE_KEY and version == 0 then stream.has_sasl_tokens = true end

  local request = {api = api, key = key, version = version, layout = layout, packet = pinfo.number}
  stream[correlation_id] = request
  return request
end

-- Return the description of a response frame, or nil if the stream has no request with its correlation id.
local function identify_response(bytes, stream)
  if bytes:len() < MIN_RESPONSE_BYTES then return nil end
  local correlation_id = bytes(4, 4):int()
  local request = stream[correlation_id]
  if not request then return nil end
  stream[correlation_id] = nil

  -- A server that lacks the requested version of ApiVersions responds in version 0.
  local layout_version = request.version
  local has_error_code = request.key == API_VERSIONS_KEY and bytes:len() >= MIN_RESPONSE_BYTES + SIZES.int16
  if has_error_code and bytes(8, 2):int() == UNSUPPORTED_VERSION then layout_version = 0 end

  return {
    api = request.api,
    key = request.key,
    version = request.version,
    layout = request.api[API_RESPONSES][layout_version],
    request_packet = request.packet,
  }
end

-- Return the description of a frame. If it is neither a request nor a response, that has only the text `unknown`.
local function identify_frame(bytes, pinfo)
  local location = pinfo.number .. ":" .. bytes:offset() .. ":" .. bytes:len()
  if frames_by_location[location] then return frames_by_location[location] end

  local stream_number = get_stream_number().value
  local stream = streams[stream_number] or {}
  streams[stream_number] = stream

  local frame
  local is_sent_to_server = pinfo.dst_port == pinfo.match_uint
  if is_sent_to_server then
    frame = identify_request(bytes, pinfo, stream)
  else
    frame = identify_response(bytes, stream)
  end
  if not frame then
    frame = {unknown = "frame of an unknown kind"}
    if stream.has_sasl_tokens then frame.unknown = "SASL token" end
  end

  frames_by_location[location] = frame
  return frame
end

-- Add the fields that are derived from the frame's description. Return the start of its summary line.
local function add_generated_fields(tree, frame)
  local api_name = frame.api[API_NAME]
  local direction = "request"
  if frame.request_packet then direction = "response" end
  local summary = api_name .. " v" .. frame.version .. " " .. direction
  tree:add(api_name_field, api_name):set_generated()

  local label = frame.api[API_LABELS][frame.version]
  if label then
    tree:add(removed_field, label):set_generated()
    summary = summary .. " (" .. label .. ")"
  end

  -- A response header lacks the API key and version, so they are taken from the request.
  if frame.request_packet then
    tree:add(header_fields.api_key, frame.key):set_generated()
    tree:add(header_fields.api_version, frame.version):set_generated()
    tree:add(request_in_field, frame.request_packet):set_generated()
  end
  return summary
end

-- Add the header and body of a request or response to `tree`. Return its summary line.
local function dissect_message(bytes, tree, frame)
  local summary = add_generated_fields(tree, frame)
  local state = {errors = {}}
  local offset = LENGTH_BYTES
  local is_valid, failure = pcall(function()
    offset = read_fields(bytes, offset, tree, frame.layout[MESSAGE_HEADER], state)
    offset = read_fields(bytes, offset, tree, frame.layout[MESSAGE_BODY], state)
  end)

  if not is_valid then
    -- Only `fail` raises a table. Any other error is not about the bytes, and is left to Wireshark.
    if type(failure) ~= "table" then error(failure) end
    local name = "the message"
    if FIELDS[state.field_row] then name = FIELDS[state.field_row][FIELD_NAME] end
    local text = "broken at offset " .. failure.offset .. ": " .. name .. ": " .. failure.reason
    tree:add_proto_expert_info(broken_expert, text)
    summary = summary .. ", broken"
  elseif offset < bytes:len() then
    tree:add(bytes(offset), (bytes:len() - offset) .. " bytes left over")
  end

  if #state.errors > 0 then
    local shown_count = math.min(#state.errors, MAX_ERRORS_IN_SUMMARY)
    summary = summary .. ": " .. table.concat(state.errors, ", ", 1, shown_count)
  end
  return summary
end

local function dissect_frame(bytes, pinfo, root)
  local frame = identify_frame(bytes, pinfo)
  local tree = root:add(kafka, bytes())
  tree:add(length_field, bytes(0, LENGTH_BYTES))

  local summary = frame.unknown or dissect_message(bytes, tree, frame)
  tree:append_text(", " .. summary)
  pinfo.cols.info:append(summary .. "  ")
  return bytes:len()
end

local function get_frame_size(bytes, _, offset)
  return LENGTH_BYTES + bytes(offset, LENGTH_BYTES):uint()
end

function kafka.dissector(bytes, pinfo, root)
  local is_other_protocol = bytes:len() >= LENGTH_BYTES and bytes(0, LENGTH_BYTES):uint() >= FRAME_LENGTH_LIMIT
  if is_other_protocol then return 0 end

  pinfo.cols.protocol = "Kafka"
  pinfo.cols.info = ""
  dissect_tcp_pdus(bytes, root, LENGTH_BYTES, get_frame_size, dissect_frame)
  return bytes:len()
end

DissectorTable.get("tcp.port"):add("9092-9093", kafka)
