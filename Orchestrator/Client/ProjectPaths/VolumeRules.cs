using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Chooses between a volume and a read-only upload for one project path, such as <c>./data</c>. A writer is a
/// mount without <c>:ro</c>, and a tree is the content of the path on this host.</summary>
internal sealed class VolumeRules(StackPlan plan, DeployedPaths deployed, List<ProjectMount> binds)
{
    /// <summary>For a path that has writers, but no volume yet.</summary>
    public bool NeedsVolume(IEnumerable<ProjectMount> writers, LocalTree tree) =>
        !IsConfiguration(plan, writers, tree) && !writers.All(writer => KeepsEarlierUpload(writer, tree));

    /// <summary>Users rarely add <c>:ro</c> to configuration files. These are uploaded anyway, because a volume would
    /// tie their tasks to one node. An explicit <c>:rw</c> overrides that.</summary>
    public static bool IsConfiguration(StackPlan plan, IEnumerable<ProjectMount> writers, LocalTree tree) =>
        tree.HasOnlyText && writers.All(writer => !plan.ExplicitlyWritable.Contains(writer.Source)
            && (tree.IsFile || IsConfigurationFolder(writer.Target, tree)));

    /// <summary>For a path that has a volume: whether an upload takes its place. That needs files to upload, and
    /// <c>:ro</c> in every service that writes to the volume now.</summary>
    public bool IsUploadNow(string path, LocalTree tree)
    {
        var readers = binds.Where(bind => bind.ProjectPath == path).Select(bind => bind.Service.Spec.Name).ToList();
        // A writer of ./data/logs has its data in the volume of ./data, unless ./data/logs has a volume of its own.
        if (readers.Count == 0 || binds.Exists(bind => bind.IsWritable && PathNames.Overlap(bind.ProjectPath, path)
            && !(PathLayout.IsBelow(bind.ProjectPath, path) && deployed.HasVolumeForPath(bind.ProjectPath))))
            return false;
        var volume = deployed.VolumeOf(path)!;
        return deployed.IsMounted(volume)
            ? tree.HasFiles && deployed.NamesOfServicesWriting(volume).ToList() is [_, ..] writers
                && writers.TrueForAll(readers.Contains)
            : deployed.UploadsOf(path).Any();
    }

    /// <summary>An upload at this target stays one even if the path no longer looks like configuration, as when the
    /// file is empty or missing in this checkout. Only <c>:rw</c>, or a folder with other files, changes it.</summary>
    private bool KeepsEarlierUpload(ProjectMount writer, LocalTree tree)
    {
        var isFolderWithFiles = tree.HasFiles && !tree.IsFile;
        if (isFolderWithFiles || plan.ExplicitlyWritable.Contains(writer.Source))
            return false;
        return deployed.UploadsOf(writer.ProjectPath).Any(file => file.Name == PathMount.UploadNameAt(writer.Target));
    }

    /// <summary>A folder with templates is not read-only configuration, because an entrypoint writes the rendered files
    /// next to them. Templates in a <c>templates</c> folder are the exception.</summary>
    private static bool IsConfigurationFolder(string target, LocalTree tree) =>
        MountTargets.IsConfiguration(target)
        && tree.Templates.All(name => Path.Join(target, name).Contains("/templates/", StringComparison.Ordinal));
}
