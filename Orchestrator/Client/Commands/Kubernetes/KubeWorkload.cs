using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>A service as a Kubernetes workload. Without a manifest, its mode determines the kind. Pure.</summary>
internal sealed record KubeWorkload(ServiceDto Service)
{
    public KubeName Name { get; } = new(KindOf(Service.Spec), ShownName(Service.Spec.Name, Service.Spec.Labels));

    /// <summary>The name in the manifest, which several stacks may share.</summary>
    public string? Alias => AliasOf(Service.Spec.Labels);

    /// <summary>The manifest's name for an object from <c>swarmnet apply</c>; otherwise its swarmnet name.</summary>
    public static string ShownName(string? name, IReadOnlyDictionary<string, string>? labels) =>
        (StackNames.Of(labels) == StackNames.Applied ? AliasOf(labels) : null) ?? name ?? "";

    public static string? AliasOf(IReadOnlyDictionary<string, string>? labels) =>
        KubeName.OfOrigin(StackNames.OriginOf(labels))?.Name;

    public static KubeWorkload Find(IReadOnlyList<ServiceDto> services, KubeName wanted)
    {
        var workloads = services.Select(service => new KubeWorkload(service));
        var sameKind = workloads.Where(item => item.Name.Kind == wanted.Kind);
        if (Find(sameKind, wanted, item => item.Name.Name, item => item.Alias) is { } found)
            return found;
        var others = workloads.Select(item => item.Name.Name).Where(name => name != wanted.Name);
        throw wanted.NotFound(Suggestions.DidYouMean(wanted.Name, others) ?? "List the workloads: swarmnet get all");
    }

    /// <exception cref="CliException">several objects have the alias</exception>
    public static T? Find<T>(IEnumerable<T> objects, KubeName wanted, Func<T, string> name, Func<T, string?> alias)
        where T : class
    {
        var all = objects.ToList();
        return all.Find(item => name(item) == wanted.Name) ?? all.FindAll(item => alias(item) == wanted.Name) switch
        {
            [] => null,
            [var only] => only,
            var several => throw new CliException(ExitCode.Conflict, $"{wanted} is in several stacks", null,
                $"Use one of these names: {string.Join(", ", several.Select(name).Order(StringComparer.Ordinal))}"),
        };
    }

    private static KubeKind KindOf(ServiceSpecDto spec) =>
        KubeName.OfOrigin(StackNames.OriginOf(spec.Labels))?.Kind ?? spec.Mode switch
        {
            { Global: not null } => KubeKind.DaemonSet,
            _ when spec.IsJob() =>
                spec.Labels?.GetValueOrDefault(ServiceOptions.Schedule.Label) is { Length: > 0 }
                    ? KubeKind.CronJob
                    : KubeKind.Job,
            _ => KubeKind.Deployment,
        };
}
