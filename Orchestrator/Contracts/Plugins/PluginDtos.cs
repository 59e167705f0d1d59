namespace Orchestrator.Contracts;

/// <summary>A plugin that is installed on a node, configured in the cluster, or both.</summary>
public sealed record ClusterPluginDto
{
    public string Name { get; set; } = "";

    /// <summary>This and the next two come from the responding manager's manifest, or else another node's.</summary>
    public string Version { get; set; } = "";

    public string Author { get; set; } = "";

    public string Description { get; set; } = "";

    /// <summary><c>admission</c>, <c>secrets</c>, <c>events</c>, <c>logs</c>, <c>metrics</c>, <c>discovery</c>.
    /// </summary>
    public IReadOnlyList<string> ExtensionPoints { get; set; } = [];

    public bool Enabled { get; set; }

    /// <summary>The timeout of each call, in nanoseconds.</summary>
    public long Timeout { get; set; }

    /// <summary><c>refuse</c> or <c>allow</c> writes while an admission plugin is unavailable.</summary>
    public string OnFailure { get; set; } = "refuse";

    public IReadOnlyList<PluginSettingDto> Settings { get; set; } = [];

    /// <summary>The nodes that have the plugin or need it.</summary>
    public IReadOnlyList<PluginNodeDto> Nodes { get; set; } = [];
}

public sealed record PluginSettingDto
{
    public string Name { get; set; } = "";

    public string Description { get; set; } = "";

    public string? Default { get; set; }

    public bool Required { get; set; }

    public bool Secret { get; set; }

    public bool IsSet { get; set; }

    /// <summary>Absent if the setting is secret or not set.</summary>
    public string? Value { get; set; }
}

public sealed record PluginNodeDto
{
    public string NodeID { get; set; } = "";

    public string Hostname { get; set; } = "";

    /// <summary>The plugin runs on this node while it is enabled.</summary>
    public bool Needed { get; set; }

    /// <summary>Installed on this node.</summary>
    public string Version { get; set; } = "";

    /// <summary>
    /// <c>installed</c>, <c>starting</c>, <c>running</c>, <c>failed</c> (waits for its restart), <c>missing</c>,
    /// <c>invalid</c>, <c>unsupported</c> (an outdated daemon) or <c>unknown</c> (the node did not respond).
    /// </summary>
    public string State { get; set; } = "";

    /// <summary>The reason for the state; for a running plugin, its last failure.</summary>
    public string Error { get; set; } = "";

    public int Restarts { get; set; }

    public DateTimeOffset? Since { get; set; }
}

/// <summary>The body of <c>enable</c> and <c>set</c>. An absent field is unchanged.</summary>
public sealed record PluginUpdateDto
{
    public IReadOnlyDictionary<string, string>? Settings { get; set; }

    /// <summary>Settings that return to their defaults.</summary>
    public IReadOnlyList<string>? Unset { get; set; }

    /// <summary>Nanoseconds.</summary>
    public long? Timeout { get; set; }

    /// <summary><c>refuse</c> or <c>allow</c>.</summary>
    public string? OnFailure { get; set; }

    /// <summary>Enable the plugin although some nodes that need it cannot run it.</summary>
    public bool Force { get; set; }
}

public sealed record PluginUpdateResponseDto
{
    public IReadOnlyList<string> Warnings { get; set; } = [];
}

[JsonSerializable(typeof(IReadOnlyList<ClusterPluginDto>))]
[JsonSerializable(typeof(PluginUpdateDto))]
[JsonSerializable(typeof(PluginUpdateResponseDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class PluginJson : JsonSerializerContext
{
    public static PluginJson Wire { get; } = new(WireJson.CopyOptions());
}
