using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Syncs project files that a client has uploaded into a volume, if the volume is empty or contains only an
/// earlier upload. Uploads are never mixed with a task's data, because a stray file can break a database.</summary>
/// <param name="directory">the volume's data directory</param>
/// <param name="entries">the uploaded files, links and folders; each comes after its parent folder</param>
internal sealed class VolumePopulator(string directory, IReadOnlyList<BundleEntry> entries)
{
    /// <summary>Paths that containers mount as subpaths. Replacing or deleting one would lose writes to it.</summary>
    public IReadOnlyCollection<string> Mounted { get; init; } = [];

    /// <summary>No upload has put content into the volume, so it holds only data, and no outdated code.</summary>
    public bool StartedEmpty() => UploadManifest.Read(directory).ListsNoContent(entries);

    /// <summary>Whether the volume started empty and a task has written to it. Needs only the entries' names and
    /// kinds, and changes nothing.</summary>
    public bool HasOnlyData() => StartedEmpty() && UploadManifest.Read(directory).ReadUpload(directory) is null;

    /// <summary>Safe to repeat after an interruption, and while other tasks use the volume.</summary>
    /// <returns>false if the sync is rejected or unfinished: the volume contains a task's data, a task is writing to an
    /// outdated file, or a task mounts an entry that must be deleted</returns>
    public bool Apply(uint user, uint group)
    {
        var digest = UploadManifest.DigestOf(entries);
        var manifest = UploadManifest.Read(directory);
        if (manifest.Digest == digest)
            return true;
        if (manifest.ReadUpload(directory) is not { } previous)
            return false;
        var writer = new BundleWriter(directory, user, group);
        var diff = new UploadDiff(previous, entries);
        if (diff.Outdated.Exists(old => old.Kind != BundleKind.Folder && !writer.IsUntouched(old)))
            return false; // a task has just changed the file, or has it open for writing
        if (diff.Deleted.Any(old => Mounted.Contains(old.Name)))
            return false;
        UploadManifest.Write(writer, UploadManifest.Incomplete, previous.Concat(entries));
        if (!TryWriteChanges(writer, diff))
            return false;
        UploadManifest.Write(writer, digest, entries);
        return true;
    }

    /// <summary>Leaves unchanged entries alone, because a running task may have them open.</summary>
    /// <returns>false if a running task prevented a change; the other changes are still made</returns>
    private bool TryWriteChanges(BundleWriter writer, UploadDiff diff)
    {
        var isComplete = true;
        foreach (var old in diff.Deleted)
            isComplete &= writer.TryDelete(old);
        foreach (var (old, entry) in diff.AddedOrChanged())
        {
            if (entry.Kind == BundleKind.Folder)
                writer.Write(entry);
            else if (old is { Kind: BundleKind.Regular } && Mounted.Contains(old.Name))
                isComplete &= writer.TryOverwrite(old, entry); // in place, because the mount would keep the old inode
            else
                isComplete &= writer.TryReplace(old, entry); // atomically, by a rename
        }
        return isComplete;
    }
}
