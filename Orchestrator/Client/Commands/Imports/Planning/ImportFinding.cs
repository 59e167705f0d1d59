namespace Orchestrator.Client.Commands.Imports.Planning;

/// <param name="Subject">as in <c>service web</c></param>
internal sealed record ImportFinding(string Subject, string Text)
{
    /// <summary>Nothing proceeds until its cause is removed.</summary>
    public bool Blocks { get; private init; }

    /// <summary>One of <see cref="ImportRisks"/>, which the user must accept; null for notes and blockers.</summary>
    public string? Risk { get; private init; }

    public static ImportFinding Blocker(string subject, string text) => new(subject, text) { Blocks = true };

    public static ImportFinding Warning(string risk, string subject, string text) => new(subject, text) { Risk = risk };

    /// <summary>Occurs after a <c>docker stack deploy</c>, which removes the record of a cutover.</summary>
    public static ImportFinding InBothSystems(OldService service) => Blocker(
        $"service {service.Name}",
        "swarmnet has a service of that name too, and both may be running: remove the one that you do not want");

    public override string ToString() =>
        $"{(Blocks ? "blocked" : Risk is null ? "note" : $"needs --accept {Risk}")}: {Subject}: {Text}";
}

/// <summary>The values of <c>--accept</c>.</summary>
internal static class ImportRisks
{
    public const string AnonymousVolume = "anonymous-volume";
    public const string AttachedContainer = "attached-container";
    public const string Changed = "changed";
    public const string Dependency = "dependency";
    public const string Existing = "existing";
    public const string Job = "job";
    public const string Placement = "placement";
    public const string Setting = "setting";
    public const string SharedData = "shared-data";
    public const string SharedNetwork = "shared-network";
    public const string Update = "update";

    public static ImmutableArray<string> All { get; } =
    [
        AnonymousVolume, AttachedContainer, Changed, Dependency, Existing, Job, Placement, Setting, SharedData,
        SharedNetwork, Update,
    ];
}
