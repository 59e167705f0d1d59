namespace Orchestrator.Core.Model;

/// <summary>The validated contents of a plugin's <c>plugin.json</c>.</summary>
[MessagePackObject]
public sealed record PluginManifest
{
    public const int CurrentProtocol = 1;

    /// <summary>Equal to the name of the plugin's folder.</summary>
    [Key(0)] public required string Name { get; init; }

    [Key(1)] public string Version { get; init; } = "";

    [Key(2)] public string Author { get; init; } = "";

    [Key(3)] public string Description { get; init; } = "";

    [Key(4)] public int Protocol { get; init; } = CurrentProtocol;

    [Key(5)] public ExtensionPoints Points { get; init; }

    /// <summary>The program, as a path within the plugin's folder, and its arguments.</summary>
    [Key(6)] public ImmutableArray<string> Command { get; init; } = [];

    [Key(7)] public ImmutableArray<PluginSetting> Settings { get; init; } = [];
}

[MessagePackObject]
public sealed record PluginSetting
{
    [Key(0)] public required string Name { get; init; }

    [Key(1)] public string Description { get; init; } = "";

    [Key(2)] public string? Default { get; init; }

    [Key(3)] public bool Required { get; init; }

    [Key(4)] public bool Secret { get; init; }
}
