namespace Orchestrator.Client.Commands.Imports.Planning;

/// <param name="Subject">as in <c>service web</c></param>
/// <param name="Blocks">nothing proceeds until its cause is removed</param>
/// <param name="Risk">one of <see cref="ImportRisks"/>, which the user must accept; null for notes and blockers</param>
internal sealed record ImportFinding(string Subject, string Text, bool Blocks = false, string? Risk = null)
{
    public static ImportFinding Blocker(string subject, string text) => new(subject, text, Blocks: true);

    public static ImportFinding Warning(string risk, string subject, string text) => new(subject, text, Risk: risk);

    /// <summary>Occurs after a <c>docker stack deploy</c>, which removes the record of a cutover.</summary>
    public static ImportFinding InBothSystems(OldService service) => Blocker(
        service.Subject,
        "swarmnet has a service of that name too, and both may be running: remove the one that you do not want");

    public override string ToString() =>
        $"{(Blocks ? "blocked" : Risk is null ? "note" : $"needs --accept {Risk}")}: {Subject}: {Text}";
}

internal static class ImportFindings
{
    public static void Note(this List<ImportFinding> findings, string subject, string text) =>
        findings.Add(new(subject, text));

    public static void Block(this List<ImportFinding> findings, string subject, string text) =>
        findings.Add(ImportFinding.Blocker(subject, text));

    /// <param name="risk">null if the user cannot accept the finding, which is then a blocker</param>
    public static void Warn(this List<ImportFinding> findings, string? risk, string subject, string text) =>
        findings.Add(risk is null ? ImportFinding.Blocker(subject, text) : ImportFinding.Warning(risk, subject, text));
}

/// <summary>The values of <c>--accept</c>.</summary>
internal static class ImportRisks
{
    public const string AnonymousVolume = "anonymous-volume";
    public const string AttachedContainer = "attached-container";
    public const string Changed = "changed";
    public const string Dependency = "dependency";
    public const string Existing = "existing";
    public const string Firewall = "firewall";
    public const string Job = "job";
    public const string Placement = "placement";
    public const string Setting = "setting";
    public const string SharedData = "shared-data";
    public const string SharedNetwork = "shared-network";
    public const string Update = "update";

    public static ImmutableArray<string> All { get; } =
    [
        AnonymousVolume, AttachedContainer, Changed, Dependency, Existing, Firewall, Job, Placement, Setting,
        SharedData, SharedNetwork, Update,
    ];
}
