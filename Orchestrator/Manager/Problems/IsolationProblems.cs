using Orchestrator.Control.Access;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Problems;

/// <summary>Services that are less isolated than a new one would be, or that their isolation hinders. Pure.</summary>
internal static class IsolationProblems
{
    private const string Check = "isolation";
    private const int MaxNames = 10;

    private static string SocketLabel => ServiceOptions.DockerSocket.Label;

    private static string MetadataLabel => IsolationOptions.CloudMetadata.Label;

    public static IEnumerable<Problem> Of(StateSnapshot state) =>
    [
        .. state.Services.Values.Select(service => OfSocket(state, service)).OfType<Problem>(),
        .. state.Services.Values.Select(OfUnappliedKeys).OfType<Problem>(),
        .. state.Services.Values.Where(service => MetadataAccess.IsOpenByAge(service.Spec))
            .GroupBy(service => service.Namespace).Select(OfOlderServices),
    ];

    private static Problem? OfSocket(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        if (!spec.Template.AnyContainer(container => container.Mounts.Any(DockerSockets.IsReadOnlyBind)))
            return null;
        var name = ServiceProblems.NameOf(service);
        if (!spec.HasSafeDefaults)
            return !spec.ContainerViews().Any(DockerSockets.HasUnstatedReadOnlyMount) ? null : Warn(
                ProblemKind.Socket, service, $"service {name} can make changes through its read-only Docker socket",
                "it was created before a read-only mount restricted the socket, so it controls its node, and on a "
                + "manager the cluster",
                $"to refuse changes, {SetMode(service, "inspect")}; to keep them, use the value cluster");
        if (spec.ContainerViews().All(view => ServiceOptions.DockerSocket.IsSet(view)
            || !view.Template.Container.Mounts.Any(DockerSockets.IsReadOnlyBind)))
            return null; // its author has chosen the mode
        var refused = state.TasksOf(service.Id).Values
            .FirstOrDefault(task => task.Status.RefusedRequest.Length > 0 && task.Revision == service.TemplateRevision);
        return refused is null ? null : Warn(
            ProblemKind.Socket, service, $"the Docker socket of service {name} refused {refused.Status.RefusedRequest}",
            $"the socket is mounted read-only, so it refuses changes and credentials without the label {SocketLabel}",
            $"to allow them, which on a manager gives control of the cluster, {SetMode(service, "cluster")}; to keep "
            + "refusing them, use the value inspect");
    }

    private static string SetMode(Service service, string mode) => ServiceAdvice.Set(
        service, $"--label-add {SocketLabel}={mode}", $"\"{SocketLabel}={mode}\" in deploy.labels",
        $"the annotation \"{SocketLabel}: {mode}\"");

    private static Problem? OfUnappliedKeys(Service service) => UnappliedKeys.Of(service.Spec) is not [_, ..] keys
        ? null
        : Warn(ProblemKind.Isolation, service,
            $"service {ServiceProblems.NameOf(service)} runs without {string.Join(", ", keys)} of its Compose file",
            "the version that created it ignored these keys, so it is less isolated than the file says",
            string.Join("; ", keys.Select(key => $"{key}: {UnappliedKeys.AdviceFor(key)}")));

    /// <summary>One problem for each namespace, because an upgrade opens it for all of its services.</summary>
    private static Problem OfOlderServices(IGrouping<string, Service> services) =>
        new(ProblemKind.Metadata, $"namespace/{services.Key}", new(
            Severity.Warn, Check,
            $"services of namespace {services.Key} can reach a cloud's metadata service: "
            + NamesOf(services.Select(service => service.Spec.Name)),
            "they were created before that was blocked, so on a cloud host they can read the node's credentials",
            $"give each the label {MetadataLabel}=deny, or {MetadataLabel}=allow if it needs an instance role; no "
            + "task restarts"))
        {
            Namespace = services.Key, MayBeTransient = false,
        };

    private static string NamesOf(IEnumerable<string> names)
    {
        var sorted = names.Order(StringComparer.Ordinal).ToList();
        return string.Join(", ", sorted.Take(MaxNames))
            + (sorted.Count > MaxNames ? $" and {sorted.Count - MaxNames} more" : "");
    }

    private static Problem Warn(ProblemKind kind, Service service, string summary, string cause, string fix) =>
        Problem.Of(kind, service, new(Severity.Warn, Check, summary, cause, fix)) with { MayBeTransient = false };
}
