using System.Net;
using Orchestrator.Core.Images;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Discovery;
using Orchestrator.Raft;

namespace Orchestrator.Executable.Configuration;

public enum RuntimeChoice
{
    /// <summary>Docker if its engine responds at startup; otherwise plain processes.</summary>
    Auto,
    Docker,
    Process,
}

public enum LogFormat
{
    Text,
    Json,
}

public enum TaskLogProtocol
{
    None,
    Otlp,
}

/// <summary>Host-level daemon settings. Cluster settings are passed to init and join instead.</summary>
public sealed record DaemonOptions
{
    public const string DefaultConfigurationFile = "/etc/swarmnet/swarmnet.json";
    public const string PlainOverlayName = "allow-plain-overlay";

    private const int MetricsPort = 9323; // as for Docker's metrics
    private const int WebhookPort = 9324;

    /// <summary>Every setting's name, as flag, in the environment and in the file.</summary>
    public static ImmutableArray<string> Names { get; } =
    [
        "data-dir", "plugin-dir",
        "socket", "hosts", "metrics-addr", "hook-addr", "ui-addr", "ui-url", "tls-cert", "tls-key",
        "listen-addr", "advertise-addr", "hostname", "runtime", "docker-host", "engine-labels", "reserve",
        "generic-resources", "insecure-registries", "log-level", "log-format", "task-log-export",
        "raft-heartbeat", "raft-election", "raft-snapshot-entries", "min-free-disk", "image-gc-free-disk",
        "allow-host-access", PlainOverlayName, "min-free-memory",
        "discovery", "discovery-opts", "join-token-file",
    ];

    public string DataDirectory { get; init; } = "/var/lib/swarmnet";

    public string PluginDirectory { get; init; } = "/etc/swarmnet/plugins";

    public string SocketPath { get; init; } = "/run/swarmnet/swarmnet.sock";

    /// <summary>Loopback addresses on which the API is served too.</summary>
    public ImmutableArray<IPEndPoint> TcpHosts { get; init; } = [];

    /// <summary>Addresses on which the API is served over TLS, with authentication.</summary>
    public ImmutableArray<IPEndPoint> TlsHosts { get; init; } = [];

    /// <summary>A dedicated metrics listener; null serves metrics only on the API socket.</summary>
    public IPEndPoint? MetricsAddress { get; init; }

    /// <summary>The web UI listener; null uses the default loopback port, if it is free.</summary>
    public IPEndPoint? WebUiAddress { get; init; }

    public bool ServesWebUi { get; init; } = true;

    /// <summary>The external URL of the web UI behind a reverse proxy; null uses the listener's address.</summary>
    public Uri? WebUiUrl { get; init; }

    /// <summary>The PEM certificate for clients that do not trust the cluster's CA; null: self-signed.</summary>
    public string? TlsCertificate { get; init; }

    public string? TlsKey { get; init; }

    /// <summary>A manager's dedicated listener for deploy webhooks; null disables it.</summary>
    public IPEndPoint? WebhookAddress { get; init; }

    public IPEndPoint Listen { get; init; } = new(IPAddress.Any, Defaults.ClusterPort);

    /// <summary>IP, IP:PORT or a network interface. If empty, the value from init or join applies.</summary>
    public string Advertise { get; init; } = "";

    /// <summary>Where the managers are found; null if discovery is not used.</summary>
    public DiscoverySettings? Discovery { get; init; }

    /// <summary>The file with the token for an unattended join. It may not exist yet.</summary>
    public string? JoinTokenFile { get; init; }

    public string Hostname { get; init; } = "";

    public RuntimeChoice Runtime { get; init; }

    public string DockerSocket { get; init; } = "/var/run/docker.sock";

    public ImmutableSortedDictionary<string, string> EngineLabels { get; init; } = StringMap.Empty;

    /// <summary>CPU and memory reserved for the host and unavailable to tasks.</summary>
    public NodeResources Reserve { get; init; } = new();

    /// <summary>Resources other than CPU and memory, in addition to those that the Docker engine reports.</summary>
    public ImmutableArray<GenericResource> GenericResources { get; init; } = [];

    /// <summary>See <see cref="HostAccessSetting"/>.</summary>
    public AgentCapabilities AllowedHostAccess { get; init; }

    public TaskLogProtocol TaskLogExport { get; init; }

    /// <summary>This node may exchange unencrypted overlay traffic with others.</summary>
    public bool AllowsPlainOverlay { get; init; }

    /// <summary>With less free disk space, the node takes no new tasks.</summary>
    public FreeSpaceThreshold MinFreeDisk { get; init; } = new(Percent: 5, Bytes: 1L << 30);

    /// <summary>With less available memory, the node is under memory pressure.</summary>
    public FreeSpaceThreshold MinFreeMemory { get; init; } = new(Percent: 3, Bytes: 512L << 20);

    /// <summary>With less free disk space, unneeded images are removed.</summary>
    public FreeSpaceThreshold ImageGcFreeDisk { get; init; } = new(Percent: 15, Bytes: 10L << 30);

    /// <summary>Registries where a manager resolves tags without TLS. Engines have their own setting.</summary>
    public InsecureRegistries InsecureRegistries { get; init; } = new();

    /// <summary>In the syntax of <see cref="LogLevels"/>.</summary>
    public string LogLevel { get; init; } = LogLevels.Default;

    public LogFormat LogFormat { get; init; }

    /// <inheritdoc cref="RaftNodeOptions.Heartbeat"/>
    public TimeSpan RaftHeartbeat { get; init; } = RaftNodeOptions.DefaultHeartbeat;

    /// <inheritdoc cref="RaftNodeOptions.Election"/>
    public TimeSpan RaftElection { get; init; } = RaftNodeOptions.DefaultElection;

    /// <summary>Log entries between Raft snapshots; null for the cluster's snapshot interval.</summary>
    /// <remarks>A tenth of them is kept for followers that lag.</remarks>
    public int? RaftSnapshotEntries { get; init; }

    /// <exception cref="OptionException">a value cannot be used</exception>
    public static DaemonOptions From(OptionSources sources, string defaultHostname)
    {
        var defaults = new DaemonOptions();
        var hosts = ParseList(sources, "hosts", OptionValues.ApiHost).ToArray();
        var options = new DaemonOptions
        {
            DataDirectory = Path.GetFullPath(Scalar(sources, "data-dir") ?? defaults.DataDirectory),
            PluginDirectory = Path.GetFullPath(Scalar(sources, "plugin-dir") ?? defaults.PluginDirectory),
            SocketPath = Path.GetFullPath(Parse(sources, "socket", OptionValues.UnixPath) ?? defaults.SocketPath),
            TcpHosts = [.. hosts.Where(host => !host.IsTls).Select(host => host.Address)],
            TlsHosts = [.. hosts.Where(host => host.IsTls).Select(host => host.Address)],
            MetricsAddress = Parse(sources, "metrics-addr", text => OptionValues.EndPoint(text, MetricsPort)),
            ServesWebUi = Scalar(sources, "ui-addr") != OptionValues.Disabled,
            WebUiAddress = Parse(sources, "ui-addr", OptionValues.WebUiEndPoint),
            WebUiUrl = Parse(sources, "ui-url", OptionValues.WebAddress),
            TlsCertificate = Scalar(sources, "tls-cert"),
            TlsKey = Scalar(sources, "tls-key"),
            WebhookAddress = Parse(sources, "hook-addr", text => OptionValues.EndPoint(text, WebhookPort)),
            Listen = Parse(sources, "listen-addr", OptionValues.EndPoint) ?? defaults.Listen,
            Advertise = Scalar(sources, "advertise-addr") ?? defaults.Advertise,
            Discovery = DiscoveryOptions.Read(sources),
            JoinTokenFile = DiscoveryOptions.ReadTokenFile(sources),
            Hostname = Parse(sources, "hostname", OptionValues.Hostname) ?? defaultHostname,
            Runtime = Parse(sources, "runtime", OptionValues.OneOf<RuntimeChoice>, defaults.Runtime),
            DockerSocket = Parse(sources, "docker-host", OptionValues.DockerSocket) ?? defaults.DockerSocket,
            EngineLabels = StringMap.Empty.SetItems(ParseList(sources, "engine-labels", OptionValues.Label)),
            Reserve = HostResources.Sum(ParseList(sources, "reserve", HostResources.Reserve)),
            GenericResources =
                HostResources.Checked(ParseList(sources, "generic-resources", HostResources.Generic)),
            AllowedHostAccess = ParseList(sources, "allow-host-access", HostAccessSetting.Parse)
                .Aggregate(AgentCapabilities.None, (all, capability) => all | capability),
            AllowsPlainOverlay = Parse(sources, PlainOverlayName, OptionValues.Boolean),
            MinFreeDisk = Parse(sources, "min-free-disk", FreeSpaceThreshold.Parse, defaults.MinFreeDisk),
            MinFreeMemory = Parse(sources, "min-free-memory", FreeSpaceThreshold.Parse, defaults.MinFreeMemory),
            ImageGcFreeDisk = Parse(sources, "image-gc-free-disk", FreeSpaceThreshold.Parse, defaults.ImageGcFreeDisk),
            InsecureRegistries = new([.. ParseList(sources, "insecure-registries", OptionValues.InsecureRegistry)]),
            LogLevel = Parse(sources, "log-level", text => new LogLevels(text).ToString()) ?? defaults.LogLevel,
            LogFormat = Parse(sources, "log-format", OptionValues.OneOf<LogFormat>, defaults.LogFormat),
            TaskLogExport = Parse(
                sources, "task-log-export", OptionValues.OneOf<TaskLogProtocol>, defaults.TaskLogExport),
            RaftHeartbeat = Parse(sources, "raft-heartbeat", OptionValues.Duration) ?? defaults.RaftHeartbeat,
            RaftElection = Parse(sources, "raft-election", OptionValues.Duration) ?? defaults.RaftElection,
            RaftSnapshotEntries = Parse(sources, "raft-snapshot-entries", OptionValues.SnapshotEntries),
        };
        options.CheckRaft();
        if (options.TlsCertificate is null != options.TlsKey is null)
            throw new OptionException("--tls-cert and --tls-key must be set together");
        return options;
    }

    internal RaftNodeOptions RaftOf(string directory, NodeId node, string address) => new()
    {
        Directory = directory,
        Node = node.Value,
        Address = address,
        Heartbeat = RaftHeartbeat,
        Election = RaftElection,
        SnapshotEntries = RaftSnapshotEntries ?? RaftNodeOptions.DefaultSnapshotEntries,
        KeptEntries = (RaftSnapshotEntries ?? RaftNodeOptions.DefaultSnapshotEntries) / 10,
    };

    /// <summary>Validates the heartbeat and election timeout together, even on a worker.</summary>
    private void CheckRaft()
    {
        try
        {
            RaftOf(DataDirectory, new NodeId("node"), address: "").Validate();
        }
        catch (ArgumentException exception)
        {
            throw new OptionException($"--raft-heartbeat, --raft-election: {exception.Message}");
        }
    }

    private static string? Scalar(OptionSources sources, string name) => Parse(sources, name, text => text);

    private static T? Parse<T>(OptionSources sources, string name, Func<string, T?> parse, T? fallback = default)
    {
        if (sources.Find(name) is not { } setting)
            return fallback;
        if (setting.Values is not [var value])
            throw new OptionException($"{setting.Source}: expected one value, got {setting.Values.Length}");
        return ParseValue(setting, value, parse);
    }

    private static IEnumerable<T> ParseList<T>(OptionSources sources, string name, Func<string, T> parse) =>
        sources.Find(name) is { } setting ? setting.Values.Select(value => ParseValue(setting, value, parse)) : [];

    private static T ParseValue<T>(Setting setting, string value, Func<string, T> parse) =>
        OptionValues.Checked($"{setting.Source}: '{value}'", () => parse(value));
}
