using Orchestrator.Client.Kubernetes;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Kubernetes;

internal sealed record KubeName(KubeKind Kind, string Name)
{
    /// <summary>The value of <see cref="WorkloadLabels.Origin"/>.</summary>
    public string Origin => $"{Kind.Name}/{Name}";

    public static KubeName Of(Manifest manifest) => new(KubeKind.Of(manifest), manifest.Name);

    /// <returns>null without an origin, or for an unknown kind</returns>
    public static KubeName? OfOrigin(string? origin) =>
        origin?.Split('/', 2) is [var kind, var name] && KubeKind.Named(kind) is { } known ? new(known, name) : null;

    /// <summary><c>KIND[,KIND...] NAME...</c> or <c>KIND/NAME...</c></summary>
    /// <returns>empty if the arguments only name kinds</returns>
    public static IReadOnlyList<KubeName> Parse(IReadOnlyList<string> arguments)
    {
        if (arguments.Count == 0 || arguments.Any(word => word.Contains('/', StringComparison.Ordinal)))
            return [.. arguments.Select(ParseQualified).Distinct()];
        var kinds = arguments[0].Split(',').Select(KubeKind.Parse);
        return [.. kinds.SelectMany(kind => arguments.Skip(1).Select(name => new KubeName(kind, name))).Distinct()];
    }

    public CliException NotFound(string? fix = null) => new(
        ExitCode.NotFound, $"{Kind.Plural}{Kind.Qualified[Kind.Singular.Length..]} \"{Name}\" not found", null, fix);

    public override string ToString() => $"{Kind.Qualified}/{Name}";

    private static KubeName ParseQualified(string word) => word.Split('/') is [var kind, { Length: > 0 } name]
        ? new KubeName(KubeKind.Parse(kind), name)
        : throw CliException.Usage($"\"{word}\" is not KIND/NAME", null, "Write either KIND NAME... or KIND/NAME...");
}
