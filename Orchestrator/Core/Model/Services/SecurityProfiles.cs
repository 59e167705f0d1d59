namespace Orchestrator.Core.Model;

/// <summary>The seccomp, AppArmor and SELinux settings of a container. Null means the engine's default.</summary>
[MessagePackObject]
public sealed record SecurityProfiles
{
    [Key(0)] public SeccompMode? Seccomp { get; init; }

    /// <summary>JSON; only for <see cref="SeccompMode.Custom"/>.</summary>
    [Key(1)] public string SeccompProfile { get; init; } = "";

    [Key(2)] public AppArmorMode? AppArmor { get; init; }

    [Key(3)] public SeLinuxLabel? SeLinux { get; init; }
}

public enum SeccompMode
{
    Default = 0,
    Unconfined = 1,
    Custom = 2,
}

public enum AppArmorMode
{
    Default = 0,
    Disabled = 1,
}

[MessagePackObject]
public sealed record SeLinuxLabel
{
    [Key(0)] public bool Disable { get; init; }

    [Key(1)] public string User { get; init; } = "";

    [Key(2)] public string Role { get; init; } = "";

    [Key(3)] public string Type { get; init; } = "";

    [Key(4)] public string Level { get; init; } = "";
}
