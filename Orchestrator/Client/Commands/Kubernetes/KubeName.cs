using Orchestrator.Client.Kubernetes;

namespace Orchestrator.Client.Commands.Kubernetes;

internal sealed record KubeName(KubeKind Kind, string Name)
{
    /// <summary>The value of <see cref="ManifestLabels.Origin"/>.</summary>
    public string Origin => $"{Kind.Name}/{Name}";

    public static KubeName Of(Manifest manifest) => new(KubeKind.Of(manifest), manifest.Name);

    /// <returns>null without an origin, or for an unknown kind</returns>
    public static KubeName? OfOrigin(string? origin) =>
        origin?.Split('/', 2) is [var kind, var name] && KubeKind.Named(kind) is { } known ? new(known, name) : null;

    /// <summary><c>KIND[,KIND...] NAME...</c> or <c>KIND/NAME...</c></summary>
    /// <returns>empty if the arguments only name kinds</returns>
    public static IReadOnlyList<KubeName> Parse(IReadOnlyList<string> arguments)
    {
        if (arguments is [var kinds, ..] && !arguments.Any(word => word.Contains('/', StringComparison.Ordinal)))
            return
            [
                .. kinds.Split(',').Select(KubeKind.Parse)
                    .SelectMany(_ => arguments.Skip(1), (kind, name) => new KubeName(kind, name)).Distinct(),
            ];
        return
        [
            .. arguments.Select(word => word.Split('/') is [var kind, { Length: > 0 } name]
                ? new KubeName(KubeKind.Parse(kind), name)
                : throw CliException.Usage(
                    $"\"{word}\" is not KIND/NAME", null, "Write either KIND NAME... or KIND/NAME...")).Distinct(),
        ];
    }

    public CliException NotFound(string? fix = null) => new(
        ExitCode.NotFound, $"{Kind.Plural}{Kind.Qualified[Kind.Singular.Length..]} \"{Name}\" not found", null, fix);

    public override string ToString() => $"{Kind.Qualified}/{Name}";
}
