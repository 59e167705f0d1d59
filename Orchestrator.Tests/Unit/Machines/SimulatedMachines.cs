using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using System.Threading.Channels;
using Orchestrator.Client.Commands.Machines;
using Orchestrator.Client.Transport;
using Orchestrator.Contracts;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Support.Contexts;

namespace Orchestrator.Tests.Unit.Machines;

/// <summary>A host as the functions of the host script would show and change it.</summary>
internal sealed class SimulatedMachine(string name)
{
    public string Name => name;

    /// <summary>Lines that are added to the facts, or replace those with the same key.</summary>
    public string MoreFacts { get; set; } = "";

    public string Digest { get; set; } = "";

    public string Version { get; set; } = "0.7.0";

    public string? Role { get; set; }

    public bool IsReady { get; set; } = true;

    public bool IsLocked { get; set; }

    public bool BreaksAtRestart { get; set; }

    public string? FailingFunction { get; set; }

    public bool IsLeader { get; set; } = name == "h1";

    public bool IsOff { get; set; }

    public int Boots { get; set; }

    public string Availability { get; set; } = "active";

    public string RebootRecord { get; set; } = "";

    public string Facts => $"""
        hostname={name}
        os=Linux
        kernel=6.1.0-18-amd64
        architecture=x86_64
        libc=glibc 2.36
        has=systemd
        has=apt-get
        address=192.0.2.{name[^1]} eth0
        binary=/usr/local/bin/swarmnet
        binary-digest={Digest}
        running-digest={Digest}
        unit=/etc/systemd/system/swarmnet.service
        unit-state={(Digest.Length > 0 ? "loaded" : "not-found")}
        has=enabled
        boot={name}-{Boots}
        reboot={RebootRecord}
        {MoreFacts}
        """;

    public NodeDto Node => new()
    {
        Id = $"id{name}",
        Spec = new() { Role = Role, Availability = Availability },
        Description = new() { Hostname = name, Engine = new() { Labels = new Dictionary<string, string> { ["swarmnet.version"] = Version } } },
        Status = new() { State = IsReady ? "ready" : "down" },
        ManagerStatus = Role == "manager"
            ? new() { Leader = IsLeader, Reachability = IsReady ? "reachable" : "unreachable", Addr = $"192.0.2.{name[^1]}:2377" }
            : null,
    };
}

/// <summary>Hosts h1 to h5 behind a simulated ssh. Short waits take no time.</summary>
internal sealed class SimulatedMachines : TimeProvider, IDisposable
{
    public const string UnlockKey = "SWMKEY-1-secret";

    public static readonly byte[] Executable = ExecutableFor(62, "2.34", 1 << 20);

    private readonly Lock _lock = new();
    private readonly string _binary;
    private long _ticks;

    public SimulatedMachines() => File.WriteAllBytes(_binary = Path.Combine(Home.Root, "swarmnet"), Executable);

    public static string Digest { get; } = Convert.ToHexStringLower(SHA256.HashData(Executable));

    public UserHome Home { get; } = new();

    public Dictionary<string, SimulatedMachine> Hosts { get; } = Enumerable.Range(1, 5).ToDictionary(i => $"h{i}", i => new SimulatedMachine($"h{i}"));

    /// <summary>Each call that changes a host, as <c>h1 restart_service</c>.</summary>
    public ConcurrentQueue<string> Changes { get; } = new();

    public ConcurrentQueue<string> SshArguments { get; } = new();

    public string StagedVersion { get; set; } = "0.8.0";

    public int ClusterFormat { get; set; } = 20;

    public bool Autolock { get; set; }

    public bool DatabaseBreaksAtReboot { get; set; }

    /// <summary>The number of node lists for which a manager that has joined is still catching up.</summary>
    private int CatchingUp { get; set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public static byte[] ExecutableFor(byte machine, string glibc, int length = 100)
    {
        var bytes = new byte[length];
        "\u007fELF\u0002\u0001"u8.CopyTo(bytes);
        bytes[18] = machine;
        Encoding.ASCII.GetBytes($"GLIBC_2.2.5\0GLIBC_{glibc}\0GLIBC_2.9\0GLIBC_PRIVATE").CopyTo(bytes, 30);
        return bytes;
    }

    public override long GetTimestamp() => Interlocked.Read(ref _ticks);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime > TimeSpan.FromSeconds(10) || dueTime < TimeSpan.Zero)
            return System.CreateTimer(callback, state, dueTime, period);
        Interlocked.Add(ref _ticks, dueTime.Ticks * 4);
        return System.CreateTimer(callback, state, TimeSpan.Zero, period);
    }

    /// <summary>Makes the hosts nodes that run the previous release.</summary>
    public void Install(string role, params string[] names)
    {
        foreach (var name in names)
            (Hosts[name].Role, Hosts[name].Digest) = (role, "old");
    }

    public Task<CliOutcome> RunAsync(string line) => CliRun.RunAsync(
        context => Home.Apply(context) with
        {
            Clock = this, StartSsh = Connect, PathExists = _ => false, ReadFile = File.ReadAllBytes, Download = HttpDownload.GetAsync,
        },
        [.. line.Replace("BINARY", $"--binary={_binary}", StringComparison.Ordinal).Split(' ')]);

    public void Dispose() => Home.Dispose();

    private Session Connect(IReadOnlyList<string> arguments)
    {
        SshArguments.Enqueue(string.Join(' ', arguments));
        var host = Hosts.GetValueOrDefault(arguments.SkipWhile(word => word != "--").ElementAt(1));
        return new Session(text =>
        {
            lock (_lock)
                return host is null or { IsOff: true } ? null : Respond(host, text);
        });
    }

    private string Respond(SimulatedMachine host, string text)
    {
        const string done = $"\n{MachineShell.Marker}0\n";
        if (text.StartsWith("exec 2>&1", StringComparison.Ordinal))
            return $"Welcome\n{MachineShell.Marker}root\n";
        var call = Regex.Match(text, @"^(echo '[^']*'; )?\(set -e; '(\w+)'(?: '(.*)')?\)", RegexOptions.Singleline);
        var function = call.Groups[2].Value;
        if (function == host.FailingFunction)
            return $"E: broken\n\n{MachineShell.Marker}100\n";
        if (function is not ("" or "facts" or "sh" or "request" or "invocation" or "staged_version" or "installed_version"))
            Changes.Enqueue($"{host.Name} {function}");
        if (function == "restart_service")
            (host.Digest, host.Version, host.IsReady, host.IsLocked) = (Digest, StagedVersion, !host.BreaksAtRestart, Autolock && host.Role == "manager");
        if (function == "reboot_host")
            (host.Boots, host.IsOff, host.IsReady, host.IsLocked) = (host.Boots + 1, host.BreaksAtRestart, !host.BreaksAtRestart, Autolock && host.Role == "manager");
        if (function is "record_reboot" or "forget_reboot")
            host.RebootRecord = call.Groups[3].Value;
        return function switch
        {
            "receive" => $"{MachineShell.Marker}ready\n",
            "facts" => host.Facts + done,
            "sh" => $"ufw=Status: active{done}",
            "staged_version" => $"Client: swarmnet {StagedVersion}{done}",
            "installed_version" => $"Client: swarmnet {host.Version}{done}",
            "invocation" => $"first{done}",
            "request" when call.Groups[3].Value.StartsWith("POST /dry-run/", StringComparison.Ordinal) =>
                $"HTTP/1.0 200 OK\r\n{DryRunDto.Header}: true\r\n\r\n{PlanDrain(call.Groups[3].Value)}{done}",
            "request" => $"HTTP/1.0 200 OK\r\nServer: swarmnet/{host.Version} (linux)\r\n\r\n{Serve(host, call.Groups[3].Value)}{done}",
            _ => done,
        };
    }

    private string Serve(SimulatedMachine host, string request)
    {
        var path = request.Split(' ')[1];
        if (ServeDrain(path, request) is { } response)
            return response;
        if (request.StartsWith("POST", StringComparison.Ordinal))
            Changes.Enqueue($"{host.Name} {path}{(CatchingUp > 0 ? " while a manager catches up" : "")}");
        switch (path)
        {
            case "/info":
                return JsonSerializer.Serialize(InfoOf(host), WireJson.Default.InfoDto);
            case "/nodes":
                CatchingUp = Math.Max(0, CatchingUp - 1);
                return JsonSerializer.Serialize([.. Hosts.Values.Where(other => other.Role is not null).Select(other => other.Node)], WireJson.Default.IReadOnlyListNodeDto);
            case "/swarmnet/v1/features":
                return $$"""{"ClusterFormat":{{(host.Role == "manager" ? ClusterFormat : 0)}}}""";
            case "/swarm":
                return """{"JoinTokens":{"Worker":"SWMTKN-worker","Manager":"SWMTKN-manager"}}""";
            case "/swarm/init":
                host.Role = "manager";
                return "\"id\"";
            case "/swarm/join":
                host.Role = Regex.Match(request, @"SWMTKN-(\w+)").Groups[1].Value;
                CatchingUp = host.Role == "manager" ? 3 : 0;
                return "";
            case "/swarmnet/v1/transfer-leadership":
                (host.IsLeader, Hosts["h2"].IsLeader) = (false, true);
                return "";
            case "/swarm/unlockkey":
                return $$"""{"UnlockKey":"{{UnlockKey}}"}""";
            case "/swarm/unlock":
                host.IsLocked = !request.Contains(UnlockKey, StringComparison.Ordinal);
                return "";
            default:
                throw new InvalidOperationException(request);
        }
    }

    private static string PlanDrain(string request) =>
        request.Contains("/idh2/", StringComparison.Ordinal) ? """{"Outages":[{"Service":"db","Message":"is down"}]}""" : "{}";

    /// <summary>Drains end at once. The only service, db, has its data on h2.</summary>
    private string? ServeDrain(string path, string request)
    {
        var runs = Hosts["h2"] is { Availability: not "drain" } home && !(DatabaseBreaksAtReboot && home.Boots > 0);
        switch (path.Split('?')[0].Split('/'))
        {
            case ["", "nodes", var id]:
                return JsonSerializer.Serialize(Hosts[id[2..]].Node, WireJson.Default.NodeDto);
            case ["", "nodes", var id, "update"]:
                var availability = Hosts[id[2..]].Availability = Regex.Match(request, "\"Availability\":\"(\\w+)").Groups[1].Value;
                Changes.Enqueue($"{id[2..]} {availability}");
                return "{}";
            case ["", "services"]:
                ServiceDto service = new()
                {
                    Id = "db", Rollout = new() { State = runs ? RolloutDto.Ready : RolloutDto.Pending },
                    ServiceStatus = new() { RunningTasks = runs ? 1UL : 0, DesiredTasks = 1 },
                };
                return JsonSerializer.Serialize([service], WireJson.Default.IReadOnlyListServiceDto);
            case [.., "tasks" or "namespaces"]:
                return "[]";
            case ["", "swarmnet", "v1", "nodes", _, _]:
                return """{"Moves":[],"Remaining":[]}""";
            default:
                return null;
        }
    }

    private InfoDto InfoOf(SimulatedMachine host)
    {
        var managers = Hosts.Values.Where(other => other.Role == "manager").ToList();
        var reachable = managers.Count(other => other.IsReady);
        var isManager = host.Role == "manager";
        return new()
        {
            Name = host.Name,
            ServerVersion = host.Version,
            Swarm = host.Role is null || host.IsLocked ? new() { LocalNodeState = host.IsLocked ? "locked" : "inactive" } : new()
            {
                LocalNodeState = "active",
                NodeId = host.Node.Id,
                ControlAvailable = isManager,
                Cluster = isManager ? new() { Spec = new() { EncryptionConfig = new() { AutoLockManagers = Autolock } } } : null,
                Quorum = isManager
                    ? new() { Voters = managers.Count, Reachable = reachable, Margin = reachable - (managers.Count / 2) - 1, Learners = Math.Min(CatchingUp, 1) }
                    : null,
            },
        };
    }

    /// <param name="respond">returns null for a host that refuses connections</param>
    private sealed class Session(Func<string, string?> respond) : MemoryStream
    {
        private readonly Channel<string?> _responses = Channel.CreateUnbounded<string?>();

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            _responses.Writer.WriteAsync(respond(Encoding.UTF8.GetString(buffer.Span[..Math.Min(buffer.Length, 20_000)])), cancellationToken);

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            Encoding.UTF8.GetBytes(await _responses.Reader.ReadAsync(cancellationToken) ?? throw new IOException("Connection refused"), buffer.Span);
    }
}
