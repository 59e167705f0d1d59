namespace Orchestrator.Core.Model;

/// <summary>The cluster's configuration of a plugin. The plugin's files are installed on each host.</summary>
[MessagePackObject]
public sealed record PluginRecord : StoreObject
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(5);

    [Key(0)] public required string Name { get; init; }

    [Key(2)] public bool Enabled { get; init; }

    /// <summary>From the manifest at the time of enabling, so a host without the files still knows them.</summary>
    [Key(3)] public ExtensionPoints Points { get; init; }

    /// <summary>The values that an administrator set; defaults come from the manifest. Never logged.</summary>
    [Key(4)] public ImmutableSortedDictionary<string, string> Settings { get; init; } = StringMap.Empty;

    /// <summary>The names of the <see cref="Settings"/> whose values are never shown.</summary>
    [Key(5)] public ImmutableArray<string> SecretSettings { get; init; } = [];

    /// <summary>Limits each call, including the wait for a plugin that is starting.</summary>
    [Key(6)] public TimeSpan Timeout { get; init; } = DefaultTimeout;

    /// <summary>For admission: writes are accepted while the plugin is unavailable.</summary>
    [Key(7)] public bool FailsOpen { get; init; }

    public override string Key => Name;

    public override string? UniqueName => Name;

    public bool Serves(ExtensionPoints point) => Enabled && (Points & point) != 0;

    /// <summary>Workers receive only the plugins that run there, because settings may hold credentials.</summary>
    public bool RunsOn(NodeRole role) =>
        Serves(role == NodeRole.Manager ? ~ExtensionPoints.Discovery : ExtensionPoints.Logs | ExtensionPoints.Metrics);
}

/// <summary>A manifest spells these in lower case.</summary>
[Flags]
public enum ExtensionPoints
{
    None = 0,
    Admission = 1,
    Secrets = 2,
    Events = 4,
    Logs = 8,
    Metrics = 16,

    /// <summary>Configured in the daemon's own settings, because it runs before there is a cluster.</summary>
    Discovery = 32,
}
