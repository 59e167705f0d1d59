using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Replaces the bind mounts of relative paths such as <c>./data</c>, because the nodes lack those files. The
/// local files are packed into a secret, which tasks use in one of two ways. A read-only upload mounts the secret in
/// place of the path. A volume is writable, and the secret only populates it with its initial files.</summary>
/// <remarks><see cref="PathLayout"/> gives each path one of these two storages, and <see cref="UploadPlanner"/> plans
/// its secret. This class writes the result into the stack's plan.</remarks>
internal sealed class PathUploads(Invocation cli, StackPlan plan, DeployedPaths deployed, PathLayout layout)
{
    /// <param name="stored">the stack's secrets</param>
    /// <exception cref="CliException">a path cannot be uploaded</exception>
    public async Task<StackPlan> ApplyAsync(IReadOnlyList<TaskFileDto> stored, CancellationToken ct)
    {
        cli.Warn(layout.Warnings);
        var planners = layout.Mounts.Select(mount => mount.Storage).Distinct()
            .Select(storage => new UploadPlanner(cli, storage, layout, deployed)).ToList();
        Dictionary<PathStorage, PlannedFile> secrets = [];
        foreach (var planner in planners)
            if (await planner.PlanAsync(ct) is { } secret)
                secrets[planner.Storage] = UploadModes.Reuse(cli.Context, secret, planner.Storage.Tree, stored);
        if (planners.Select(planner => planner.Error).OfType<ComposeProblem>().ToArray() is [_, ..] errors)
            throw ComposeFiles.ErrorOf(errors);
        foreach (var paths in planners.Select(planner => planner.Note).GroupBy(note => note.Heading))
            cli.Error.WriteLine(string.Join("\n  ", paths.Select(note => note.Path).Prepend(paths.Key)));
        foreach (var bind in layout.Binds)
            bind.Container.Mounts = [.. bind.Container.Mounts!.Where(mount => !ReferenceEquals(mount, bind.Mount))];
        foreach (var mount in layout.Mounts)
            mount.AddToContainer(secrets.GetValueOrDefault(mount.Storage)?.Name, OwnerOf(mount));
        var sources = layout.Binds.Select(bind => bind.Source).ToHashSet();
        // An upload is in the cluster's state, and needs no policy.
        return layout.Mounts.DistinctBy(mount => mount.Bind.Source)
            .Aggregate(plan, (next, mount) => next.WithBackupOf(mount.Bind.Source, mount.Storage.Volume)) with
        {
            Secrets = plan.Secrets.AddRange(secrets.Values),
            PopulatedVolumes =
                [.. secrets.Keys.Where(item => item.Tree.HasFiles).Select(item => item.Volume).OfType<string>()],
            ProjectPaths = plan.ProjectPaths.RemoveRange(sources),
            LocalFolders = plan.LocalFolders.RemoveAll(sources.Contains),
        };
    }

    /// <summary>Chooses the owner of the uploaded files: the container's user if it is numeric, else the owner of the
    /// earlier upload, else the local owner. Keeping the earlier owner means that a deployment from another user's
    /// checkout restarts no task.</summary>
    private FileTargetDto OwnerOf(PathMount mount)
    {
        var storage = mount.Storage;
        var candidates = storage.Volume is null // a volume has one owner for all its writers
            ? [mount]
            : layout.Mounts.FindAll(other => other.Storage == storage && other.Bind.IsWritable);
        var declared = candidates.Select(item => (item.Bind.Container.User ?? "").Split(':')) // UID or UID:GID
            .FirstOrDefault(ids => ids.All(id => id.Length > 0 && id.All(char.IsAsciiDigit)));
        var earlier = deployed.UploadsOf(storage.ProjectPath, mount.Bind.Service.Spec.Name).FirstOrDefault();
        var localStat = storage.Tree.IsEmpty ? null : storage.Tree.Stat;
        return new FileTargetDto
        {
            Uid = declared?[0] ?? earlier?.Uid ?? $"{(uint)(localStat?.User ?? 0)}",
            Gid = declared?[^1] ?? earlier?.Gid ?? $"{(uint)(localStat?.Group ?? 0)}",
        };
    }
}
