using System.Runtime.CompilerServices;
using JobsByService = System.Collections.Concurrent.ConcurrentDictionary<
    Orchestrator.Core.Model.ServiceId, System.Collections.Immutable.ImmutableArray<Orchestrator.Core.Model.Service>>;

namespace Orchestrator.Control.Services;

/// <summary>Finds a service's direct and indirect jobs, as in Compose. The search continues through jobs and through
/// services that are being updated: if web depends on api, whose update awaits a migration, web does too. Pure.
/// </summary>
internal static class RequiredJobs
{
    /// <summary>Without it, each service of a chain would search the whole chain again.</summary>
    private static readonly ConditionalWeakTable<StateSnapshot, JobsByService> Cache = [];

    public static ImmutableArray<Service> Of(StateSnapshot state, Service service)
    {
        state = state.In(service.Namespace);
        var links = LinksOf(state, service);
        if (links.Count == 0)
            return [];
        var known = Cache.GetOrCreateValue(state.AllNamespaces);
        // Depth first, and without recursion, because a chain can be as long as the stack is large.
        var (entered, pending) = (new HashSet<ServiceId>(), new Stack<Service>(links.Select(link => link.Target)));
        while (pending.TryPeek(out var next))
            if (known.ContainsKey(next.Id))
                pending.Pop();
            else if (entered.Add(next.Id))
                foreach (var link in LinksOf(state, next).Where(link => !entered.Contains(link.Target.Id)))
                    pending.Push(link.Target);
            else
                known[pending.Pop().Id] = JobsBehind(LinksOf(state, next), known);
        return JobsBehind(links, known);
    }

    private static ImmutableArray<Service> JobsBehind(List<Link> links, JobsByService known) =>
    [
        .. links.Where(link => link.IsJob).Select(link => link.Target)
            .Concat(links.SelectMany(link => known.GetValueOrDefault(link.Target.Id, []))).DistinctBy(job => job.Id),
    ];

    private static List<Link> LinksOf(StateSnapshot state, Service service) =>
    [
        .. from dependency in ServiceOptions.DependsOn.Of(service.Spec)
           let other = state.ResolveService(dependency.Service)
           let isJob = dependency.Condition == StartCondition.Completed
           where other is not null && (isJob || JobDependencies.IsUpdatingTemplate(other))
               && !(dependency.IsOptional && StartConditions.HasFailed(state, other))
           select new Link(other, isJob),
    ];

    private sealed record Link(Service Target, bool IsJob);
}
