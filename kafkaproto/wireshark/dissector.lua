-- The interpreter of the tables above. It has no code for any message, and keeps to what Lua 5.2 and 5.4 share.
--
-- FIELDS[i]  = {row of the struct around it, name, type, table of NAMES}
-- STRUCTS[i] = {nodes in the order of their bytes, tagged nodes by tag}; only flexible versions have tags
-- APIS[key]  = {name, requests, responses, labels of removed versions}, by version; a message is {header row, body row}
--
-- A node begins with its form. In capital letters it is that of flexible versions, whose lengths are varints.
--   {"n", field}   a value of fixed size        {"a", node}           an array of such nodes
--   {"s", field}   a string                     {"r", field, struct}  a struct
--   {"b", field}   bytes                        {"o", field, struct}  a struct that may be null

local kafka = Proto("kafkaproto", "Kafka protocol (kafkaproto)")

local SIZES = {
  bool = 1, int8 = 1, int16 = 2, uint16 = 2, int32 = 4, uint32 = 4, int64 = 8, float64 = 8, uuid = 16,
}
local TYPES = {float64 = "double", uuid = "string"}
local SASL_HANDSHAKE, API_VERSIONS, UNSUPPORTED_VERSION = 17, 18, 35

-- No frame is as long as this. The first bytes of TLS and of any text make a larger number.
local TOO_LONG = 0x10000000

-- Fields ---------------------------------------------------------------------------------------------------------------

local paths, fields, by_name = {}, {}, {}
for row, field in ipairs(FIELDS) do
  local around, name, kind, names = field[1], field[2], field[3], field[4]
  paths[row] = (paths[around] or "kafkaproto") .. "." .. name
  if kind ~= "none" then
    local make = ProtoField[TYPES[kind] or kind]
    if kind:find("int") then
      fields[row] = make(paths[row], name, base.DEC, NAMES[names])
    else
      fields[row] = make(paths[row], name)
    end
    if around == 0 then by_name[name] = fields[row] end
  end
end

local api_name = ProtoField.string("kafkaproto.api", "api")
local length_field = ProtoField.int32("kafkaproto.length", "length")
local request_in = ProtoField.framenum("kafkaproto.request_in", "request in", base.NONE, frametype.REQUEST)
local broken = ProtoExpert.new("kafkaproto.broken", "Broken", expert.group.PROTOCOL, expert.severity.ERROR)
local removed = ProtoField.string("kafkaproto.removed", "API version")
local registered = {api_name, length_field, request_in, removed}
for _, field in pairs(fields) do registered[#registered + 1] = field end
kafka.fields = registered
kafka.experts = {broken}

-- Numbers and texts ----------------------------------------------------------------------------------------------------

-- Invalid bytes end the message. `dissect` catches this.
local function fail(at, why) error({at = at, why = why}) end

local function need(bytes, at, size)
  local left = bytes:len() - at
  if size > left then fail(at, size .. " bytes are needed, and " .. left .. " left") end
end

-- Written out, since Lua 5.4 would show what comes of 2 ^ 32 with a decimal point.
local UNSIGNED, HALF = 4294967296, 2147483648

local function varint(bytes, at)
  local value, unit = 0, 1
  for next = at, at + 4 do
    need(bytes, next, 1)
    local byte = bytes(next, 1):uint()
    value = value + byte % 128 * unit
    -- As in Kafka, bits above 32 don't count.
    if byte < 128 then return value % UNSIGNED, next + 1 end
    unit = unit * 128
  end
  fail(at, "a varint of more than 5 bytes")
end

-- The length or count of a node, which is negative for null, and the offset behind it.
local function length(bytes, at, form)
  if form == form:upper() then
    local value, behind = varint(bytes, at)
    return (value < HALF and value or value - UNSIGNED) - 1, behind
  end
  local size = form == "s" and 2 or 4
  need(bytes, at, size)
  return bytes(at, size):int(), at + size
end

local DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

-- A uuid as Kafka's tools write it, which is base64 without padding.
local function uuid_text(range)
  local text, held, unit = {}, 0, 1
  for at = 0, 17 do
    -- Two zero bytes behind the uuid complete its last digit.
    held, unit = held * 256 + (at < 16 and range(at, 1):uint() or 0), unit * 256
    while unit >= 64 do
      unit = unit / 64
      local digit = math.floor(held / unit)
      held = held - digit * unit
      text[#text + 1] = DIGITS:sub(digit + 1, digit + 1)
    end
  end
  return table.concat(text, "", 1, 22)
end

-- Nodes: each function gets the bytes, an offset and a node, and returns the offset behind the node -----------------------

-- A second result is a text by which an element of an array is recognized. `seen` has what the message's line says: its
-- errors, and which field is read.
local read = {}
local struct

local function node(bytes, at, tree, one, seen)
  seen.row = one[2]
  return read[one[1]:lower()](bytes, at, tree, one, seen)
end

function read.n(bytes, at, tree, one, seen)
  local row = one[2]
  local kind = FIELDS[row][3]
  need(bytes, at, SIZES[kind])
  local range = bytes(at, SIZES[kind])
  if kind == "uuid" then
    local text = uuid_text(range)
    tree:add(fields[row], range, text)
    return at + 16, text
  end
  tree:add(fields[row], range)
  if SIZES[kind] > 4 then return at + 8 end
  local value = range:int()
  if FIELDS[row][4] == "errors" and value ~= 0 then
    seen.errors[#seen.errors + 1] = NAMES.errors[value] or "error " .. value
  end
  return at + SIZES[kind], tostring(value)
end

function read.s(bytes, at, tree, one)
  local size, start = length(bytes, at, one[1])
  if size < 0 then
    tree:add(bytes(at, start - at), FIELDS[one[2]][2] .. ": null")
    return start
  end
  need(bytes, start, size)
  local text = size > 0 and bytes(start, size):string(ENC_UTF_8) or ""
  tree:add(fields[one[2]], bytes(at, start - at + size), text)
  return start + size, text
end

function read.b(bytes, at, tree, one)
  local size, start = length(bytes, at, one[1])
  need(bytes, start, size)
  if size > 0 then
    tree:add(fields[one[2]], bytes(start, size))
  else
    tree:add(bytes(at, start - at), FIELDS[one[2]][2] .. (size < 0 and ": null" or ": empty"))
  end
  return start + math.max(size, 0)
end

function read.a(bytes, at, tree, one, seen)
  local count, start = length(bytes, at, one[1])
  local element = one[2]
  seen.row = element[2]
  local name = FIELDS[seen.row][2]
  if count > bytes:len() - start then
    fail(at, "an array of " .. count .. " elements, and " .. bytes:len() - start .. " bytes left")
  end
  local branch = tree:add(bytes(at, start - at), name .. ": " .. (count < 0 and "null" or count == 1 and "1 element" or count .. " elements"))
  at = start
  for number = 1, count do
    if element[1] == "r" then
      at = struct(bytes, at, branch, "[" .. number - 1 .. "]", element[3], seen)
    else
      at = node(bytes, at, branch, element, seen)
    end
  end
  return at
end

function read.r(bytes, at, tree, one, seen)
  return struct(bytes, at, tree, FIELDS[one[2]][2], one[3], seen)
end

function read.o(bytes, at, tree, one, seen)
  local there, start
  if one[1] == "O" then
    there, start = varint(bytes, at)
    there = there - 1
  else
    need(bytes, at, 1)
    there, start = bytes(at, 1):int(), at + 1
  end
  if there < 0 then
    tree:add(bytes(at, start - at), FIELDS[one[2]][2] .. ": null")
    return start
  end
  return read.r(bytes, start, tree, one, seen)
end

local function tagged(bytes, at, tree, known, seen)
  local count
  seen.row = nil
  count, at = varint(bytes, at)
  for _ = 1, count do
    local start, tag, size = at, nil, nil
    tag, at = varint(bytes, at)
    size, at = varint(bytes, at)
    if known[tag] then
      -- As in Kafka, the size doesn't count where the field is known.
      at = node(bytes, at, tree, known[tag], seen)
    else
      need(bytes, at, size)
      at = at + size
      tree:add(bytes(start, at - start), "tag " .. tag .. ": " .. size .. " bytes")
    end
  end
  return at
end

-- The nodes of a struct one after the other, without a branch of their own.
local function nodes(bytes, at, tree, row, seen)
  local text, first
  for number, one in ipairs(STRUCTS[row][1]) do
    at, text = node(bytes, at, tree, one, seen)
    if number == 1 then first = text end
  end
  if STRUCTS[row][2] then at = tagged(bytes, at, tree, STRUCTS[row][2], seen) end
  return at, first
end

struct = function(bytes, at, tree, name, row, seen)
  need(bytes, at, 1)
  local branch = tree:add(bytes(at), name)
  local behind, first = nodes(bytes, at, branch, row, seen)
  branch:set_len(behind - at)
  -- Wireshark escapes the values of fields, but not such texts.
  if first then branch:append_text(": " .. first:gsub("%c", ".")) end
  return behind
end

-- Requests and responses -----------------------------------------------------------------------------------------------

-- Wireshark dissects a packet again when it is looked at, in any order. So what a frame is gets found out once, while
-- the packets come in their order, and is remembered by its place.
local places, streams = {}, {}
local stream_number = Field.new("tcp.stream")

function kafka.init() places, streams = {}, {} end

local function request(bytes, pinfo, stream)
  local key, version, id = bytes(4, 2):int(), bytes(6, 2):int(), bytes(8, 4):int()
  local api = APIS[key]
  if not api or not api[2][version] then return nil end
  if key == SASL_HANDSHAKE and version == 0 then stream.has_tokens = true end
  local found = {api = api, key = key, version = version, layout = api[2][version], number = pinfo.number}
  stream[id] = found
  return found
end

local function answer(bytes, stream)
  local id = bytes(4, 4):int()
  local asked = stream[id]
  if not asked then return nil end
  stream[id] = nil
  local version = asked.version
  -- A server that lacks the version of this request responds in the oldest one.
  if asked.key == API_VERSIONS and bytes:len() >= 10 and bytes(8, 2):int() == UNSUPPORTED_VERSION then version = 0 end
  return {api = asked.api, key = asked.key, version = asked.version, layout = asked.api[3][version], asked = asked.number}
end

local function identify(bytes, pinfo)
  local place = pinfo.number .. ":" .. bytes:offset() .. ":" .. bytes:len()
  if not places[place] then
    local number = stream_number().value
    local stream = streams[number] or {}
    streams[number] = stream
    local found
    if pinfo.dst_port == pinfo.match_uint then
      found = bytes:len() >= 12 and request(bytes, pinfo, stream) or nil
    else
      found = bytes:len() >= 8 and answer(bytes, stream) or nil
    end
    places[place] = found or {unknown = stream.has_tokens and "SASL token" or "frame of an unknown kind"}
  end
  return places[place]
end

local function dissect(bytes, pinfo, root)
  local frame = identify(bytes, pinfo)
  local tree = root:add(kafka, bytes())
  tree:add(length_field, bytes(0, 4))
  local line = frame.unknown
  if not line then
    line = frame.api[1] .. " v" .. frame.version .. (frame.asked and " response" or " request")
    tree:add(api_name, frame.api[1]):set_generated()
    local label = frame.api[4][frame.version]
    if label then
      tree:add(removed, label):set_generated()
      line = line .. " (" .. label .. ")"
    end
    if frame.asked then
      tree:add(by_name.api_key, frame.key):set_generated()
      tree:add(by_name.api_version, frame.version):set_generated()
      tree:add(request_in, frame.asked):set_generated()
    end
    local seen, at = {errors = {}}, 4
    local done, fault = pcall(function()
      at = nodes(bytes, at, tree, frame.layout[1], seen)
      at = nodes(bytes, at, tree, frame.layout[2], seen)
    end)
    if not done then
      if type(fault) ~= "table" then error(fault) end
      local name = FIELDS[seen.row] and FIELDS[seen.row][2] or "the message"
      tree:add_proto_expert_info(broken, "broken at offset " .. fault.at .. ": " .. name .. ": " .. fault.why)
      line = line .. ", broken"
    elseif at < bytes:len() then
      tree:add(bytes(at), bytes:len() - at .. " bytes left over")
    end
    if #seen.errors > 0 then line = line .. ": " .. table.concat(seen.errors, ", ", 1, math.min(#seen.errors, 3)) end
  end
  tree:append_text(", " .. line)
  pinfo.cols.info:append(line .. "  ")
  return bytes:len()
end

function kafka.dissector(bytes, pinfo, root)
  if bytes:len() >= 4 and bytes(0, 4):uint() >= TOO_LONG then return 0 end
  pinfo.cols.protocol = "Kafka"
  pinfo.cols.info = ""
  dissect_tcp_pdus(bytes, root, 4, function(start, _, at) return start(at, 4):uint() + 4 end, dissect)
  return bytes:len()
end

DissectorTable.get("tcp.port"):add("9092-9093", kafka)
