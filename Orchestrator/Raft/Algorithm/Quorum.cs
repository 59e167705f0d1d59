namespace Orchestrator.Raft.Algorithm;

internal static class Quorum
{
    /// <summary>The largest number that a majority has reached.</summary>
    /// <param name="reached">one value per voter; sorted in place</param>
    public static ulong MajorityValue(Span<ulong> reached)
    {
        if (reached.IsEmpty)
            return 0;
        reached.Sort();
        return reached[(reached.Length - 1) / 2];
    }
}
