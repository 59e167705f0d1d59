using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Discovery;

/// <summary>Daemons with discovery. Each has a loopback address of its own, and all use the same port.</summary>
internal sealed class DiscoveryCluster : IAsyncDisposable
{
    /// <summary>The host that accepts connections and never responds.</summary>
    public const int Hanging = 9;

    private readonly TemporaryDirectory _directory = new();
    private readonly ClosedPort _port = new();
    private readonly DaemonGroup _daemons = [];
    private readonly TcpListener _hanging;

    public DiscoveryCluster()
    {
        _hanging = new TcpListener(IPEndPoint.Parse(Address(Hanging)));
        _hanging.Start();
    }

    public int Port => _port.Port;

    /// <summary>The first three bytes of the hosts' addresses.</summary>
    public string Network => $"127.{Port >> 8}.{Port & 255}";

    public string Url { get; set; } = "";

    public ImmutableArray<string> Options { get; set; } = [];

    public string ListFile => _directory.Child("managers");

    public string Address(int host) => $"{Network}.{host}:{Port}";

    public string TokenFile(string role) => _directory.Child($"{role}-token");

    /// <param name="role">of the token file; null for a daemon without discovery</param>
    public async Task<DaemonProcess> StartAsync(int host, string? role)
    {
        var name = $"h{host}";
        var settings = new JsonObject { ["ui-addr"] = "none" };
        if (Directory.Exists(_directory.Child("plugins")))
            settings["plugin-dir"] = _directory.Child("plugins");
        if (role is not null)
            (settings["discovery"], settings["discovery-opts"], settings["join-token-file"]) =
                (Url, JsonSerializer.SerializeToNode(Options), TokenFile(role));
        await File.WriteAllTextAsync(_directory.Child(name), settings.ToJsonString());
        var daemon = DaemonProcess.Prepare(
            new DaemonSetup { Hostname = name, Listen = "", MoreArguments = ["--config", _directory.Child(name)] });
        lock (_daemons)
            _daemons.Add(daemon);
        await StartAtAsync(daemon, host);
        return daemon;
    }

    /// <summary>Starts a daemon that is not running, under the address of that host.</summary>
    public async Task StartAtAsync(DaemonProcess daemon, int host)
    {
        var path = _directory.Child(daemon.Hostname);
        var settings = JsonNode.Parse(await File.ReadAllTextAsync(path))!;
        (settings["listen-addr"], settings["advertise-addr"]) = (Address(host), $"{Network}.{host}");
        await File.WriteAllTextAsync(path, settings.ToJsonString());
        await daemon.StartAgainAsync();
    }

    /// <summary>Creates the cluster, and then the token files, as an editor on Windows would save them.</summary>
    public async Task FoundAsync(DaemonProcess manager)
    {
        await manager.InitAsync(advertise: "", spec: []);
        var tokens = (await manager.Api.ReadAsync("/swarm"))["JoinTokens"]!;
        await File.WriteAllTextAsync(TokenFile("worker"), $"{tokens["Worker"]}\r\n", Encoding.UTF8);
        await File.WriteAllTextAsync(TokenFile("manager"), $"{tokens["Manager"]}\r\n", Encoding.Unicode);
    }

    /// <summary>A copy, because the daemon refuses files that others may write, as they may in a clone.</summary>
    public void InstallPlugin(string name)
    {
        const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        var plugins = Directory.CreateDirectory(_directory.Child("plugins"), OwnerOnly);
        var folder = Directory.CreateDirectory(Path.Combine(plugins.FullName, name), OwnerOnly);
        foreach (var file in new DirectoryInfo($"{Programs.RepositoryRoot}/samples/plugins/{name}").GetFiles())
            file.CopyTo(Path.Combine(folder.FullName, file.Name)).UnixFileMode = OwnerOnly;
    }

    public Task WriteListAsync(IEnumerable<int> hosts) => File.WriteAllLinesAsync(ListFile, hosts.Select(Address));

    /// <summary>A worker learns the complete list only in a session with the leader.</summary>
    public Task WaitKnowsAsync(DaemonProcess worker, IEnumerable<int> hosts) => Eventually.Get(
        $"the managers' addresses on {worker.Hostname}", () => KnownManagersAsync(worker),
        known => hosts.Select(Address).All(known.Contains));

    public static async Task<string[]> KnownManagersAsync(DaemonProcess worker) =>
        [.. ((await worker.Api.ReadAsync("/info"))["Swarm"]!["RemoteManagers"]?.AsArray() ?? []).Select(manager => (string)manager!["Addr"]!)];

    public static Task<string> WaitDoctorAsync(DaemonProcess daemon, string text) => Eventually.Get(
        $"'{text}' from the doctor of {daemon.Hostname}", async () => (await daemon.SwarmnetAsync("doctor")).All,
        output => output.Contains(text, StringComparison.Ordinal));

    public static Task WaitLogAsync(DaemonProcess daemon, string text, int times = 1) => Eventually.TrueAsync(
        () => daemon.ReadLog().Split(text).Length > times, $"'{text}' in the log of {daemon.Hostname}", daemon.ReadLog);

    public async ValueTask DisposeAsync()
    {
        // Unlike SIGKILL, this also stops the plugins.
        foreach (var daemon in _daemons.Where(daemon => !daemon.HasEnded))
            await daemon.TerminateAsync();
        await _daemons.DisposeAsync();
        _hanging.Dispose();
        _port.Dispose();
        _directory.Dispose();
    }
}
