namespace Orchestrator.Control.Volumes;

/// <summary>Finds the single-writer claims that apply: those of the label, or else the stored defaults. Pure.</summary>
public static class WriterClaims
{
    public static ImmutableArray<WriterClaim> Of(StateSnapshot state, Service service) =>
        SingleWriter.ClaimsOf(service.Spec, state.DefaultsOf(service));

    /// <summary>The newest label applies to running tasks too, so that adding it restarts nothing. A task of
    /// <c>exec --new</c> has the claims of the service that it copies.</summary>
    public static ImmutableArray<WriterClaim> Of(StateSnapshot state, ServiceTask task)
    {
        var (all, own) = (state.AllNamespaces, state.SpecOf(task));
        if (own.Labels.TryGetValue(OneOffLabels.Source, out var id) && all.Service(new ServiceId(id)) is { } source)
            return Of(all, source);
        var newest = all.Service(task.ServiceId)?.Spec ?? all.RevisionsOf(task.ServiceId).Last().Spec;
        var claims = SingleWriter.ClaimsOf(newest, all.DefaultsOf(task));
        // An update may have moved both the mount and the label to another target.
        var isForOtherMounts = claims is [{ IsDeclared: true }, ..]
            && !claims.Any(claim => SingleWriter.MountsOf(own.Template, claim).Any());
        return isForOtherMounts ? SingleWriter.ClaimsOf(own, all.DefaultsOf(task)) : claims;
    }

    /// <summary>Whether the task may start only after its predecessor has stopped. An explicit start-first order lifts
    /// this rule, unless the task has a claim.</summary>
    /// <param name="order">the update order that the service specifies, or null</param>
    public static bool MustWriteAlone(StateSnapshot state, ServiceTask task, UpdateOrder? order) =>
        (order != UpdateOrder.StartFirst && WritableMounts.Exist(state.SpecOf(task).Template))
        || !Of(state, task).IsEmpty;
}
