using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Replaces the bind mounts of relative paths such as <c>./data</c>, because the nodes lack those files. The
/// local files are packed into a secret, which tasks use in one of two ways. A read-only upload mounts the secret in
/// place of the path. A volume is writable, and the secret only populates it with its initial files.</summary>
/// <remarks><see cref="PathLayout"/> gives each path one of these two storages, and <see cref="UploadPlanner"/> plans
/// its secret. This class writes the result into the stack's plan.</remarks>
internal sealed class PathUploads(Invocation cli, StackPlan plan, DeployedPaths deployed, List<ProjectMount> bindMounts)
{
    private readonly PathLayout _layout = new(cli, plan, deployed, bindMounts);
    private readonly Dictionary<PathStorage, PlannedFile> _secrets = [];
    private readonly PathMessages _messages = new();

    /// <summary>The volumes that would not take the local files, from <see cref="FindDataVolumesAsync"/>.</summary>
    public IReadOnlyList<string> DataVolumes { get; init; } = [];

    /// <summary>The paths that are too large or unreadable, for which <see cref="Apply"/> throws.</summary>
    public IEnumerable<PathStorage> Rejected => _messages.Rejections.Select(item => item.Storage);

    /// <summary>The content of each upload that is sent, by the name of its secret.</summary>
    public IReadOnlyDictionary<string, LocalTree> Trees => _secrets.Where(pair => pair.Value.Request is not null)
        .ToDictionary(pair => pair.Value.Name, pair => pair.Key.Tree);

    /// <summary>Reads the local files and plans each path. Changes and prints nothing.</summary>
    public PathUploads Prepare()
    {
        _layout.Plan(_messages.Warnings);
        foreach (var group in _layout.Mounts.GroupBy(mount => mount.Storage))
        {
            var planner = new UploadPlanner(group.Key, [.. group], _layout, deployed, _messages);
            if (planner.Plan(hasOnlyData: DataVolumes.Any(name => name == group.Key.Volume)) is { } secret)
                _secrets[group.Key] = secret;
        }
        return this;
    }

    /// <summary>Finds the volumes that would not take their planned uploads. Sends only the files' names.</summary>
    public async Task<List<string>> FindDataVolumesAsync(CancellationToken ct)
    {
        List<string> found = [];
        foreach (var (storage, secret) in _secrets)
        {
            if (storage is not { Volume: { } volume, Tree: { HasContent: true } tree } || secret.Request is null)
                continue;
            var upload = new UploadCheckDto
            {
                Volume = volume, Secret = secret.Name, Folders = tree.NamesOf(BundleKind.Folder),
                Files = storage.IsFile ? [Path.GetFileName(storage.ProjectPath)] : tree.NamesOf(BundleKind.Regular),
            };
            if (await cli.Api.CheckUploadAsync(upload, ct) is { HasOnlyData: true })
                found.Add(volume);
        }
        return found;
    }

    /// <exception cref="CliException">a path cannot be uploaded</exception>
    public StackPlan Apply()
    {
        _messages.PrintOrThrow(cli.Error);
        foreach (var bind in bindMounts)
            bind.Container.Mounts = [.. bind.Container.Mounts!.Where(mount => !ReferenceEquals(mount, bind.Mount))];
        foreach (var mount in _layout.Mounts)
            mount.AddToContainer(_secrets.GetValueOrDefault(mount.Storage)?.Name, OwnerOf(mount));
        var sources = bindMounts.Select(bind => bind.Source).ToHashSet();
        return plan with
        {
            Secrets = plan.Secrets.AddRange(_secrets.Values),
            PopulatedVolumes =
                [.. _secrets.Keys.Where(item => item.Tree.HasFiles).Select(item => item.Volume).OfType<string>()],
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
            : _layout.Mounts.FindAll(other => other.Storage == storage && other.Bind.IsWritable);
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
