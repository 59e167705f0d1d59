namespace Orchestrator.Control.Store;

/// <summary>The revisions of one service. There are few, so a sorted array is smaller and faster than a tree.</summary>
/// <param name="All">oldest first</param>
internal readonly record struct RevisionList(ImmutableArray<ServiceRevision> All)
{
    public static RevisionList Empty => new([]);

    public ServiceRevision? Find(ulong number) => IndexOf(number) is >= 0 and var at ? All[at] : null;

    public RevisionList With(ServiceRevision revision)
    {
        var at = IndexOf(revision.Number);
        return new(at >= 0 ? All.SetItem(at, revision) : All.Insert(~at, revision));
    }

    public RevisionList Without(ulong number) => IndexOf(number) is >= 0 and var at ? new(All.RemoveAt(at)) : this;

    private int IndexOf(ulong number) => All.AsSpan().BinarySearch(new ByNumber(number));

    private readonly struct ByNumber(ulong number) : IComparable<ServiceRevision>
    {
        public int CompareTo(ServiceRevision? other) => number.CompareTo(other!.Number);
    }
}
