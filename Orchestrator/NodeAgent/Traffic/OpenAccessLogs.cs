namespace Orchestrator.NodeAgent.Traffic;

/// <summary>The files of the access log that one reader has open, while the proxy may rotate them.</summary>
/// <remarks>Rotation renames each file to the next generation, as logrotate does: 0 is the newest. An open file's
/// <c>Generation</c> is looked up on each access, so two accesses differ if a rotation happened in between.</remarks>
internal sealed class OpenAccessLogs(string directory) : IDisposable
{
    private const int Deleted = -1;

    public List<AccessLogFile> NewestFirst { get; } = [];

    public void OpenAll()
    {
        for (var generation = 0; generation < AccessLogFiles.Names.Length; generation++)
        {
            if (AccessLogFile.Open(directory, generation) is not { } file)
                continue;
            // A rotation between two opens presents the same file again, under its next name.
            if (NewestFirst.Exists(known => known.Generation == file.Generation))
                file.Dispose();
            else
                NewestFirst.Add(file);
        }
    }

    public void CloseAllButNewest()
    {
        while (NewestFirst.Count > 1)
        {
            NewestFirst[^1].Dispose();
            NewestFirst.RemoveAt(NewestFirst.Count - 1);
        }
    }

    /// <summary>Opens the next newer file. If no file is open, or it was deleted, opens the oldest one.</summary>
    /// <returns>false if there is no newer file, or during a rotation</returns>
    public bool TryOpenSuccessor()
    {
        var generationBefore = ReadNewestGeneration();
        var expected = generationBefore == Deleted ? AccessLogFiles.Names.Length - 1 : generationBefore - 1;
        for (var generation = expected; generation >= 0; generation--)
        {
            if (AccessLogFile.Open(directory, generation) is not { } file)
                continue;
            var hasRotatedMeanwhile = ReadNewestGeneration() != generationBefore || file.Generation != generation;
            var skipsGeneration = generationBefore != Deleted && generation != expected;
            if (hasRotatedMeanwhile || (skipsGeneration && MayHaveCausedRotation(file)))
            {
                file.Dispose();
                return false;
            }
            NewestFirst.Insert(0, file);
            return true;
        }
        return false;
    }

    public void Dispose() => NewestFirst.ForEach(file => file.Dispose());

    private int ReadNewestGeneration() => NewestFirst.FirstOrDefault()?.Generation ?? Deleted;

    /// <summary>A generation is missing either because it was removed by hand, or because a rotation is renaming the
    /// files. Only a full file causes a rotation, so a newer file that is half empty rules out the latter.</summary>
    private static bool MayHaveCausedRotation(AccessLogFile file) => file.Length >= AccessLogFiles.MaxBytes / 2;
}
