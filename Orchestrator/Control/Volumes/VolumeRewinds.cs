namespace Orchestrator.Control.Volumes;

/// <summary>Records that a volume's data has returned to an earlier state, so that one-shots run again. Pure.</summary>
internal static class VolumeRewinds
{
    private const int MaxKept = 10;

    /// <param name="to">the time of the earlier state; null if the data is that of another volume</param>
    public static Volume WithRewind(this Volume copy, DateTimeOffset? to, DateTimeOffset now)
    {
        var rewind = new VolumeRewind { At = now, To = to ?? DateTimeOffset.MinValue };
        // A rewind that goes back at least as far covers an earlier one.
        var earlier = copy.Rewinds.Where(other => other.To < rewind.To);
        return copy with { Rewinds = [.. earlier.Append(rewind).TakeLast(MaxKept)] };
    }
}
