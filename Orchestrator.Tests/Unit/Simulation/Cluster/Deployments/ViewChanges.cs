using Orchestrator.Control.Store;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>The <see cref="StateChanges"/> of one namespace. Only the tables of whole states can be compared.</summary>
internal sealed class ViewChanges(StateSnapshot before, StateSnapshot after)
{
    public Rows<Service> Services => new(before, after, state => state.Services);

    public Rows<ServiceTask> Tasks => new(before, after, state => state.Tasks);

    public Rows<Config> Configs => new(before, after, state => state.Configs);

    public Rows<StackRevision> Revisions => new(before, after, state => state.All(StoredKinds.StackRevisions));

    public sealed class Rows<T>(StateSnapshot before, StateSnapshot after, Func<StateSnapshot, SortedMap<T>> table)
        where T : class, IStoreObject
    {
        private readonly SortedMap<T> _old = table(before.AllNamespaces), _new = table(after.AllNamespaces);

        public IEnumerable<T> Written => StateChanges.Written(_old, _new).Where(row => IsIn(after, row));

        public IEnumerable<T> Deleted => StateChanges.Deleted(_old, _new).Where(row => IsIn(before, row));

        public IEnumerable<(T Old, T New)> Updated =>
            StateChanges.Updated(_old, _new).Where(row => IsIn(after, row.New));

        private bool IsIn(StateSnapshot view, T row) => table(view).ContainsKey(row.Key);
    }
}
