-- The sandbox: the environment of scripts, and the functions that run them. Takes the functions of the server (see
-- LuaSandbox), and returns the functions that the server calls.
--
-- Scripts run in their own read-only environment. The environment and every library in it is an empty proxy table
-- whose metatable reads from the real table and rejects assignments. Only this file can reach the real tables.
-- `guarded` lists the proxies, for the functions that bypass metatables.
local host, json, msgpack, struct = ...

local assert, error, getmetatable, ipairs, loadstring, next, pairs, pcall, rawset, select, setfenv, getfenv, setmetatable, tostring, type, unpack, xpcall =
  assert, error, getmetatable, ipairs, loadstring, next, pairs, pcall, rawset, select, setfenv, getfenv, setmetatable, tostring, type, unpack, xpcall
local byte, find, gsub, lower, sub = string.byte, string.find, string.gsub, string.lower, string.sub
local concat, insert, remove, sort = table.concat, table.insert, table.remove, table.sort
local getinfo, registry, sethook = debug.getinfo, debug.getregistry(), debug.sethook
local create, resume, running, status, wrap, yield = coroutine.create, coroutine.resume, coroutine.running, coroutine.status, coroutine.wrap, coroutine.yield
local collectgarbage, gcinfo, rawequal, rawget, tonumber = collectgarbage, gcinfo, rawequal, rawget, tonumber
local floor, VERSION, LIBRARIES = math.floor, _VERSION, {string = string, table = table, math = math}

-- Functions defined from here on have an empty environment, because scripts can get access to it.
local real = _G
for name in pairs(real) do real[name] = nil end
setfenv(1, {})

local READONLY = "Attempt to modify a readonly table"
-- Size of Lua's stack.
local MAX_RESULTS = 8000
local HOOK_INSTRUCTIONS = host.hookInstructions

local guarded = {}

local function refuse() error(READONLY, 2) end

-- The binding clears this global around every call out of Lua.
local BINDING = "__jthrowable__"

local function refuseGlobal(_, name)
  if name ~= BINDING then error(READONLY, 2) end
end

local function absent(_, name)
  if name == BINDING then return nil end
  error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
end

-- Returns the read-only proxy of a table.
local function guard(real, meta)
  local seen = {}
  guarded[seen] = true
  return setmetatable(seen, {__index = real, __newindex = refuse, __metatable = meta or false})
end

-- Errors ----------------------------------------------------------------------

-- Converts "-CODE text" or "text" to the error table that redis.pcall returns.
local function failure(text)
  local code, message = "ERR", text
  if sub(text, 1, 1) == "-" then
    local blank = find(text, " ", 1, true)
    if blank then code, message = sub(text, 2, blank - 1), sub(text, blank + 1) else message = sub(text, 2) end
  end
  local last = #message
  while byte(message, last) == 10 or byte(message, last) == 13 do last = last - 1 end
  return {err = code .. " " .. gsub(sub(message, 1, last), "^[\r\n]+", "")}
end

-- Adds the position in the script to an error.
local function locate(problem)
  if type(problem) ~= "table" then problem = {err = "ERR " .. tostring(problem)} end
  for level = 2, 20 do
    local place = getinfo(level, "Sl")
    if not place then break end
    if place.source == "@user_script" or place.source == "@user_function" then
      problem.source, problem.line = place.source, place.currentline
      if type(problem.err) == "string" then
        problem.err = gsub(problem.err, "^ERR sandbox%.lua:%d+:", "ERR " .. sub(place.source, 2) .. ":" .. place.currentline .. ":")
      end
      return problem
    end
  end
  -- The script has ended with a tail call.
  if type(rawget(problem, "err")) == "string" then problem.err = gsub(problem.err, "^ERR sandbox%.lua:%d+:", "ERR") end
  return problem
end

-- Time ------------------------------------------------------------------------

-- The hook, called every HOOK_INSTRUCTIONS. Once `tick` returns a reason to stop, it raises an error on every line of
-- the script, so that no pcall can catch it. It also raises the errors of the server's functions, when they return.
-- Functions of this file call it, without an event, where much time can pass in few instructions.
local function watch(event)
  if event == "line" and getinfo(2, "S").source == "=sandbox.lua" then return end
  local reason = host.tick()
  if reason then
    sethook(watch, "l", HOOK_INSTRUCTIONS)
    error(failure(reason), 0)
  end
  if event == "return" then
    sethook(watch, "", HOOK_INSTRUCTIONS)
    error(registry.error, 0)
  end
end

-- Returns the body of a coroutine, which sets the hook first: each coroutine has its own.
local function watched(body, caller)
  if type(body) ~= "function" or getinfo(body, "S").what == "C" then
    error("bad argument #1 to '" .. caller .. "' (Lua function expected)", 3)
  end
  watch()
  return function(...)
    sethook(watch, "", HOOK_INSTRUCTIONS)
    return body(...)
  end
end

-- Libraries -------------------------------------------------------------------

local redis = {
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
  REDIS_VERSION = host.version, REDIS_VERSION_NUM = host.versionNumber,
  call = host.call, pcall = host.pcall,
}

function redis.sha1hex(...)
  if select("#", ...) ~= 1 then error(failure("wrong number of arguments"), 0) end
  return host.sha1((...))
end

function redis.error_reply(...)
  local text = ...
  if select("#", ...) ~= 1 or type(text) ~= "string" then return failure("wrong number or type of arguments") end
  return failure(sub(text, 1, 1) == "-" and text or "-" .. text)
end

function redis.status_reply(...)
  local text = ...
  if select("#", ...) ~= 1 or type(text) ~= "string" then return failure("wrong number or type of arguments") end
  return {ok = text}
end

function redis.setresp(...)
  if select("#", ...) ~= 1 then error(failure("redis.setresp() requires one argument."), 0) end
  local version = ...
  if version ~= 2 and version ~= 3 then error(failure("RESP version must be 2 or 3."), 0) end
  host.setresp(version)
end

function redis.set_repl(...)
  if select("#", ...) ~= 1 then error(failure("redis.set_repl() requires one argument."), 0) end
  local flags = ...
  if type(flags) ~= "number" or flags < 0 or flags > 3 then
    error(failure("Invalid replication flags. Please use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE."), 0)
  end
end

function redis.log(...)
  local level = ...
  if select("#", ...) < 2 then error(failure("redis.log() requires two arguments or more."), 0) end
  if type(level) ~= "number" then error(failure("First argument must be a number (log level)."), 0) end
  if level < 0 or level > 3 then error(failure("Invalid log level."), 0) end
  local words = {}
  for i = 2, select("#", ...) do words[#words + 1] = tostring((select(i, ...))) end
  host.log(level, concat(words, " "))
end

function redis.acl_check_cmd(...)
  if select("#", ...) == 0 then error(failure("Please specify at least one argument for this redis.acl_check_cmd() call"), 0) end
  local known, allowed = host.allowed(...)
  if not known then error(failure("Invalid command passed to redis.acl_check_cmd()"), 0) end
  return allowed
end

function redis.breakpoint() return false end
function redis.debug() end
function redis.replicate_commands() return true end

local function checkUnguarded(t)
  if guarded[t] then error(READONLY, 0) end
  return t
end

local tables = {}
for name, f in pairs(LIBRARIES.table) do tables[name] = f end
function tables.insert(t, ...)
  -- Lua moves all items from the position on, also those that do not exist. It takes the lower 32 bits of the position.
  local position = select("#", ...) > 1 and tonumber((...))
  if position and (position < -MAX_RESULTS or (position + 2^31) % 2^32 - 2^31 < -MAX_RESULTS) then
    error("bad argument #2 to 'insert' (position out of bounds)", 2)
  end
  return insert(checkUnguarded(t), ...)
end
function tables.remove(t, ...) return remove(checkUnguarded(t), ...) end

-- Lua sorts without calling the hook, unless a Lua function compares the items.
local MAX_UNWATCHED_ITEMS = 50000
local function less(a, b) return a < b end
function tables.sort(t, ...)
  if type(t) == "table" and #t > 1000 then
    watch()
    if #t > MAX_UNWATCHED_ITEMS and (...) == nil then return sort(t, less) end
  end
  return sort(checkUnguarded(t), ...)
end

local texts = {}
for name, f in pairs(LIBRARIES.string) do texts[name] = f end
-- For the code of VarargRewriter.
texts[false] = select
local rep, MAX_STRING = LIBRARIES.string.rep, 512 * 1024 * 1024
function texts.rep(text, count)
  if type(text) == "number" then text = tostring(text) end
  local times = tonumber(count)
  if type(text) == "string" and times then
    if text == "" then return text end
    if #text * times > MAX_STRING then error("resulting string too large", 2) end
    -- Lua takes the lower 32 bits of a negative count.
    if not (#text * times < host.largeBytes and times > -2^31) then host.watchMemory() end
  end
  return rep(text, count)
end

-- Patterns --------------------------------------------------------------------

-- Lua's matcher calls itself for every repetition in a pattern. Later versions of Lua have the same limit.
local MAX_REPETITIONS = 200
-- Each gsub that waits for its replacement takes 9 KiB of the thread's stack, and Lua would allow 200.
local MAX_OPEN_GSUBS = 64
local MAX_KNOWN_PATTERNS = 1000
local match, gmatch, gfind = LIBRARIES.string.match, LIBRARIES.string.gmatch, LIBRARIES.string.gfind
-- Of short patterns, the length of text that needs no trial; see PatternTrial.
local safeLengths, knownPatterns = {}, 0
-- Sum of the searches since the last tick, each as a part of its safe length.
local unwatched = 0
-- An error leaves it too high, so that each function that catches errors restores it.
local openGsubs = 0

local function safeLength(pattern)
  if #pattern > MAX_REPETITIONS then
    watch()
    local _, repetitions = gsub(pattern, "[?*+-]", "")
    if repetitions > MAX_REPETITIONS then error("pattern too complex", 4) end
    return host.safeLength(pattern)
  end
  if knownPatterns == MAX_KNOWN_PATTERNS then safeLengths, knownPatterns = {}, 0 end
  local length = host.safeLength(pattern)
  safeLengths[pattern], knownPatterns = length, knownPatterns + 1
  return length
end

-- Returns true if a search may take too long to be left to Lua.
local function needsTrial(text, pattern)
  local safe = safeLengths[pattern] or type(pattern) == "string" and safeLength(pattern)
  local kind = type(text)
  local length = kind == "string" and #text or kind == "number" and #tostring(text)
  if not safe or not length then return false end
  if length >= safe then return true end
  unwatched = unwatched + length / safe
  if unwatched > 1 then
    unwatched = 0
    watch()
  end
  return false
end

local function try(text, pattern, from, count)
  local rest = host.try(tostring(text), pattern, from, count)
  watch()
  return rest
end

local function tryFrom(text, pattern, from)
  local length = #tostring(text)
  from = tonumber(from) or 1
  from = from < 0 and length - floor(-from) or floor(from) - 1
  try(text, pattern, from < length and from or from < 2^62 and length or 0, 1)
end

local function checkPlain(text, sought, from)
  local steps = type(sought) == "string" and #sought > 8 and type(text) == "string" and #text * #sought or 0
  if steps > 2^32 then tryFrom(text, gsub(gsub(sought, "[^%w%z]", "%%%0"), "%z", "%%z"), from)
  elseif steps > 2^24 then watch() end
end

-- Tries the matches in growing batches, because the loop may end early.
local function iterate(step, text, pattern)
  local from, batch, left = 0, 1, 0
  return function()
    if left == 0 then
      from, left, batch = try(text, pattern, from, batch), batch, 2 * batch
    end
    left = left - 1
    return step()
  end
end

local function withoutAnchor(pattern) return byte(pattern) == 94 and "%" .. pattern or pattern end

function texts.find(...)
  local text, pattern, from, plain = ...
  if plain then checkPlain(text, pattern, from) elseif needsTrial(text, pattern) then tryFrom(text, pattern, from) end
  return find(...)
end

function texts.match(...)
  local text, pattern, from = ...
  if needsTrial(text, pattern) then tryFrom(text, pattern, from) end
  return match(...)
end

function texts.gmatch(...)
  local step, text, pattern = gmatch(...), ...
  pattern = withoutAnchor(pattern)
  return needsTrial(text, pattern) and iterate(step, text, pattern) or step
end

function texts.gfind(...)
  local step, text, pattern = gfind(...), ...
  pattern = withoutAnchor(pattern)
  return needsTrial(text, pattern) and iterate(step, text, pattern) or step
end

function texts.gsub(...)
  local text, pattern, replacement, limit = ...
  if needsTrial(text, pattern) then
    limit = tonumber(limit)
    try(text, pattern, 0, limit and limit >= 0 and limit < 2^31 and limit or 2^31)
  end
  if type(replacement) == "string" then return gsub(...) end
  if openGsubs == MAX_OPEN_GSUBS then error("C stack overflow", 2) end
  openGsubs = openGsubs + 1
  local result, count = gsub(...)
  openGsubs = openGsubs - 1
  return result, count
end

-- Environment -----------------------------------------------------------------

-- Passes on the results of a function that catches errors. The hook cannot be called on a full stack, and the error
-- that results must not hide the reason to stop.
local function recovered(gsubs, fine, ...)
  if not fine then
    openGsubs = gsubs
    watch()
  end
  return fine, ...
end

local maths = {}
for name, f in pairs(LIBRARIES.math) do maths[name] = f end
function maths.random(low, high)
  local r = host.random()
  if not low then return r end
  if not high then low, high = 1, low end
  if type(low) ~= "number" or type(high) ~= "number" then error("bad argument to 'random' (number expected)", 2) end
  if low > high then error("bad argument #" .. (low == 1 and 1 or 2) .. " to 'random' (interval is empty)", 2) end
  return floor(r * (high - low + 1)) + low
end
function maths.randomseed(seed) host.randomseed(seed) end

-- Returns a library whose functions behave as if written in C, see LuaSandbox.wrap.
local function wrapped(library)
  local all = {}
  for name, f in pairs(library) do all[name] = type(f) == "function" and host.wrap(f) or f end
  return all
end

local function isCode(text) return type(text) == "string" and sub(text, 1, 1) ~= "\27" end

-- As in Redis there is no newproxy: a failing finalizer would end a call of the server in the middle.
local globals = {
  assert = assert, error = error, gcinfo = gcinfo, getfenv = getfenv, getmetatable = getmetatable, ipairs = ipairs, next = next, pairs = pairs,
  rawequal = rawequal, rawget = rawget, select = select, tonumber = tonumber, tostring = tostring, type = type, unpack = unpack,
  _VERSION = VERSION,
  redis = guard(redis), server = guard(redis), string = guard(texts), table = guard(tables), math = guard(maths), bit = guard(host.bit), cjson = guard(json), cmsgpack = guard(msgpack),
  struct = guard(wrapped(struct)), os = guard {clock = host.clock},
  coroutine = guard {
    status = status, running = running, yield = yield,
    resume = function(...) return recovered(openGsubs, resume(...)) end,
    create = function(body)
      local thread = create(watched(body, "create"))
      return thread
    end,
    -- Lua's own function adds the caller's position to errors.
    wrap = function(body)
      local call = wrap(watched(body, "wrap"))
      return call
    end,
  },
}

function globals.collectgarbage(what, ...)
  if what == "stop" or what == "restart" or what == "setpause" or what == "setstepmul" then return 0 end
  return collectgarbage(what, ...)
end

-- Lua counts the results in 32 bits.
function globals.unpack(list, first, last)
  if type(list) ~= "table" then error("bad argument #1 to 'unpack' (table expected, got " .. type(list) .. ")", 2) end
  if first or last then
    local from, to = tonumber(first or 1), tonumber(last or #list)
    if not from or not to then
      local wrong = from and last or first
      error("bad argument #" .. (from and 3 or 2) .. " to 'unpack' (number expected, got " .. type(wrong) .. ")", 2)
    end
    local count = to - from
    if count < 0 then return end
    if not (count < MAX_RESULTS) then error("too many results to unpack", 2) end
  end
  -- Arguments count against the 8,000 values of a call, also if they are nil.
  if last ~= nil then return unpack(list, first, last) end
  if first ~= nil then return unpack(list, first) end
  return unpack(list)
end

-- See LuaStack.load.
local function compile(text, name)
  collectgarbage("stop")
  local fine, code, problem = pcall(loadstring, text, name)
  collectgarbage("restart")
  if not fine then error(code, 0) end
  return code, problem
end

function globals.loadstring(text, name)
  if not isCode(text) then return nil, "binary code is not loaded" end
  if #text > host.maxCodeBytes then return nil, "the code is longer than " .. host.maxCodeBytes / 1024 / 1024 .. " MiB" end
  if type(name) ~= "string" then name = text end
  watch()
  local code, problem = compile(text, name)
  if code and find(text, "...", 1, true) then code, problem = host.guard(text, sub(name, 1, 1000), code) end
  return code, problem
end

function globals.load(reader, name)
  local pieces = {}
  while true do
    local piece = reader()
    if piece == nil or piece == "" then break end
    if not pieces[1] and not isCode(piece) then return nil, "binary code is not loaded" end
    pieces[#pieces + 1] = piece
  end
  return globals.loadstring(concat(pieces), name or "=(load)")
end

-- Errors of commands are passed as text.
local function caught(gsubs, fine, ...)
  if fine then return true, ... end
  local _, problem = recovered(gsubs, fine, ...)
  if type(problem) == "table" and type(problem.err) == "string" then return false, problem.err end
  if type(problem) == "string" then return false, (gsub(problem, "^sandbox%.lua:%d+: ", "")) end
  return fine, ...
end

function globals.pcall(...) return caught(openGsubs, pcall(...)) end

-- Calls the handler after the failed function has ended. Lua's own xpcall calls it before, and an error that a hook has
-- raised then turns off the hook, and with it the time limit.
local function handled(handler, fine, ...)
  if fine then return true, ... end
  local done, value = recovered(openGsubs, pcall(handler, ...))
  if not done then value = "error in error handling" end
  return false, value
end

function globals.xpcall(f, handler) return handled(handler, recovered(openGsubs, pcall(f))) end

function globals.rawset(t, key, value)
  if guarded[t] then error(READONLY, 0) end
  return rawset(t, key, value)
end

function globals.setmetatable(t, meta)
  if guarded[t] then error(READONLY, 0) end
  return setmetatable(t, meta)
end

function globals.setfenv(target, environment)
  local level = tonumber(target)
  if level then
    -- Level 0 is the environment of all later scripts. Lua takes the lower 32 bits, and a text as well.
    if level == 0 then error(READONLY, 0) end
    if level < 0 then error("bad argument #1 to 'setfenv' (level must be non-negative)", 2) end
    if not (level < 2^30) then error("bad argument #1 to 'setfenv' (invalid level)", 2) end
    target = level + 1
  end
  return setfenv(target, environment)
end

setmetatable(globals, {__index = absent})

-- The environment while a function library is loaded.
local registration = setmetatable({}, {__index = absent})
for _, name in ipairs {"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING", "REDIS_VERSION", "REDIS_VERSION_NUM", "log"} do registration[name] = redis[name] end
local loading = setmetatable({redis = guard(registration), server = guard(registration)}, {__index = absent})

local shown = {__index = globals, __newindex = refuseGlobal}
local environment = setmetatable({}, shown)
guarded[environment] = true
shown.__metatable = guard({__index = guard(globals)})
globals._G, loading._G = environment, environment
setfenv(0, environment)

local strings = getmetatable("")
strings.__index = globals.string
strings.__metatable = false

-- Functions -------------------------------------------------------------------

local FLAGS = {["no-writes"] = true, ["allow-oom"] = true, ["allow-stale"] = true, ["no-cluster"] = true, ["allow-cross-slot-keys"] = true}
local registered

local function text(value) return type(value) == "string" and value or nil end

local function named(given)
  if type(given) ~= "table" then return nil, "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments)." end
  local made = {description = false, flags = {}}
  for key, value in pairs(given) do
    if type(key) ~= "string" and type(key) ~= "number" then return nil, "named argument key given to redis.register_function is not a string" end
    key = lower(key)
    if key == "function_name" then
      made.name = text(value)
      if not made.name then return nil, "function_name argument given to redis.register_function must be a string" end
    elseif key == "description" then
      made.description = text(value)
      if not made.description then return nil, "description argument given to redis.register_function must be a string" end
    elseif key == "callback" then
      if type(value) ~= "function" then return nil, "callback argument given to redis.register_function must be a function" end
      made.callback = value
    elseif key == "flags" then
      if type(value) ~= "table" then return nil, "flags argument to redis.register_function must be a table representing function flags" end
      for _, flag in ipairs(value) do
        if type(flag) ~= "string" or not FLAGS[lower(flag)] then return nil, "unknown flag given" end
        insert(made.flags, lower(flag))
      end
    else
      return nil, "unknown argument given to redis.register_function"
    end
  end
  if not made.name then return nil, "redis.register_function must get a function name argument" end
  if not made.callback then return nil, "redis.register_function must get a callback argument" end
  return made
end

local function positional(name, callback)
  if not text(name) then return nil, "first argument to redis.register_function must be a string" end
  if type(callback) ~= "function" then return nil, "second argument to redis.register_function must be a function" end
  return {name = name, callback = callback, description = false, flags = {}}
end

function registration.register_function(...)
  if not registered then error(failure("redis.register_function can only be called on FUNCTION LOAD command"), 0) end
  local count = select("#", ...)
  if count < 1 or count > 2 then error(failure("wrong number of arguments to redis.register_function"), 0) end
  local made, problem
  if count == 1 then made, problem = named(...) else made, problem = positional(...) end
  if made and not find(made.name, "^[%w_]+$") then
    made, problem = nil, "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"
  end
  for _, other in ipairs(registered) do
    if made and other.name == made.name then made, problem = nil, "Function already exists in the library" end
  end
  if not made then error(failure(problem), 0) end
  insert(registered, made)
end

local entry = {}

-- Runs a script with its keys and arguments as globals. Returns true and its result, or false and an error.
function entry.script(script, keys, arguments)
  globals.KEYS, globals.ARGV, openGsubs = keys, arguments, 0
  sethook(watch, "", HOOK_INSTRUCTIONS)
  local fine, result = xpcall(script, locate)
  sethook()
  return fine, result
end

-- Does the same for a function of a library.
function entry.call(callback, keys, arguments)
  openGsubs = 0
  sethook(watch, "", HOOK_INSTRUCTIONS)
  local fine, result = xpcall(function() return callback(keys, arguments) end, locate)
  sethook()
  return fine, result
end

-- Runs a library's code. Returns true and the list of registered functions, or false and an error.
function entry.library(code)
  registered, shown.__index, openGsubs = {}, loading, 0
  sethook(watch, "", HOOK_INSTRUCTIONS)
  local fine, problem = pcall(code)
  sethook()
  local list = registered
  registered, shown.__index = nil, globals
  if fine then return true, list end
  if type(problem) == "table" then return false, tostring(problem.err) end
  return false, "ERR " .. tostring(problem)
end

return entry
