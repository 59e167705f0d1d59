namespace Orchestrator.Control.Volumes;

/// <summary>Finds the single-writer claims that apply: those of the label, or else the defaults. Pure.</summary>
public static class WriterClaims
{
    public static ImmutableArray<WriterClaim> Of(StateSnapshot state, Service service) =>
        ClaimsOf(service.Spec, () => DefaultsOf(state, service));

    /// <summary>The newest label applies to running tasks too, so that adding it restarts nothing. A task of
    /// <c>exec --new</c> has the claims of the service that it copies.</summary>
    public static ImmutableArray<WriterClaim> Of(StateSnapshot state, ServiceTask task)
    {
        var (all, own) = (state.AllNamespaces, state.SpecOf(task));
        if (own.Labels.TryGetValue(OneOffLabels.Source, out var id) && all.Service(new ServiceId(id)) is { } source)
            return Of(all, source);
        var newest = all.Service(task.ServiceId)?.Spec ?? all.RevisionsOf(task.ServiceId).Last().Spec;
        var claims = ClaimsOf(newest, () => DefaultsOf(all, task));
        // An update may have moved both the mount and the label to another target.
        var isForOtherMounts = claims is [{ IsDeclared: true }, ..]
            && !claims.Any(claim => SingleWriter.MountsOf(own.Template, claim).Any());
        return isForOtherMounts ? ClaimsOf(own, () => DefaultsOf(all, task)) : claims;
    }

    /// <summary>The stored defaults, with the claims that have arisen since their admission.</summary>
    public static ResolvedDefaults DefaultsOf(StateSnapshot state, Service service) =>
        Complete(state, service.Id, service.Spec, state.DefaultsOf(service));

    /// <inheritdoc cref="DefaultsOf(StateSnapshot, Service)"/>
    public static ResolvedDefaults Complete(
        StateSnapshot state, ServiceId service, ServiceSpec spec, ResolvedDefaults stored) =>
        WritableMounts.Exist(spec.Template)
            ? Complete(state, service, spec, stored, ReportedClaims.Of(state.AllNamespaces, service, spec))
            : stored;

    /// <inheritdoc cref="DefaultsOf(StateSnapshot, Service)"/>
    internal static ResolvedDefaults DefaultsOf(StateSnapshot state, ServiceTask task) =>
        state.SpecOf(task) is var spec && WritableMounts.Exist(spec.Template)
            ? Complete(state, task.ServiceId, spec, state.DefaultsOf(task), ReportedClaims.Of(state, task))
            : state.DefaultsOf(task);

    /// <summary>Whether the task may start only after its predecessor has stopped. An explicit start-first order lifts
    /// this rule, unless the task has a claim or a kept volume.</summary>
    /// <param name="order">the update order that the service specifies, or null</param>
    public static bool MustWriteAlone(StateSnapshot state, ServiceTask task, UpdateOrder? order) =>
        (order != UpdateOrder.StartFirst && WritableMounts.Exist(state.SpecOf(task).Template))
        || !Of(state, task).IsEmpty || KeptVolumes.Of(state, task).Any();

    /// <summary>Namespaces share the hosts' paths, but must not learn each other's names.</summary>
    public static string NameOf(Service holder, string viewer) =>
        holder.Namespace == viewer ? $"service {holder.Spec.Name}" : "a service of another namespace";

    /// <summary>The label replaces the defaults, which are costly to complete.</summary>
    private static ImmutableArray<WriterClaim> ClaimsOf(ServiceSpec spec, Func<ResolvedDefaults> defaults) =>
        SingleWriter.ClaimsOf(spec, ServiceOptions.SingleWriter.IsSet(spec) ? ResolvedDefaults.None : defaults());

    private static ResolvedDefaults Complete(
        StateSnapshot state, ServiceId service, ServiceSpec spec, ResolvedDefaults stored, WriterClaim? reported) =>
        CopiedClaims.AddTo(ReportedClaims.AddTo(stored, spec, reported), state, service, spec);
}
