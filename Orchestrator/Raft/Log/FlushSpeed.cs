namespace Orchestrator.Raft.Log;

/// <summary>Measures the disk's flush latency, which every cluster change waits for.</summary>
public static class FlushSpeed
{
    private const int Rounds = 21;
    private const int Bytes = 256;

    /// <summary>Appends to a file that is preallocated like the log's. Safe to run while the log is in use.</summary>
    /// <returns>the median time of an append and flush, in microseconds</returns>
    /// <exception cref="LogException">a disk operation failed</exception>
    public static double Measure(ILogDisk disk, string directory, TimeProvider time)
    {
        var path = Path.Combine(directory, "flush-speed" + DataFiles.TemporarySuffix);
        var times = new double[Rounds];
        disk.Delete(path);
        using (var file = disk.Create(path))
        {
            disk.SetLength(file, Rounds * Bytes);
            disk.Flush(file);
            for (var round = 0; round < Rounds; round++)
            {
                var start = time.GetTimestamp();
                disk.Write(file, (long)round * Bytes, new byte[Bytes]);
                disk.Flush(file);
                times[round] = time.GetElapsedTime(start).TotalMicroseconds;
            }
        }
        disk.Delete(path);
        Array.Sort(times);
        return times[Rounds / 2];
    }
}
