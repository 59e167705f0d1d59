using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>The volume or upload that replaces a relative bind mount source of a Compose file, such as <c>./data</c>.
/// An upload is a secret that contains the local files. It is mounted read-only, or it populates the volume.</summary>
/// <param name="Volume">null for a read-only upload</param>
internal sealed record PathStorage(string Stack, string ProjectPath, LocalTree Tree, string? Volume)
{
    /// <summary>For messages: the path as the files have it, which differs after the Compose file has moved.</summary>
    public required string Name { get; init; }

    /// <summary>Whether the path is a single file. A volume that holds a single file has a special name.</summary>
    public bool IsFile => Volume is null ? Tree.IsFile : Volume == PathNames.FileVolumeOf(Stack, ProjectPath);

    public ImmutableSortedDictionary<string, string> Labels => ImmutableSortedDictionary
        .Create<string, string>(StringComparer.Ordinal).Add(StackLabels.Namespace, Stack)
        .Add(UploadNames.PathLabel, ProjectPath);
}

/// <summary>Replaces one container's bind mount with a mount of a <see cref="PathStorage"/> or its subpath.</summary>
/// <param name="Bind">the original bind mount, and its container</param>
internal sealed record PathMount(ProjectMount Bind, PathStorage Storage, string Target, string Subpath)
{
    /// <summary>The file name in a secret reference that marks the secret as an upload for this mount target.</summary>
    public static string UploadNameAt(string target) => UploadNames.Target + target;

    /// <summary>Adds nested mount points to the upload, because Docker cannot create them if it is read-only.</summary>
    public void AddMountPoints(List<PathMount> all)
    {
        var container = Bind.Container;
        foreach (var other in all.Where(other => ReferenceEquals(other.Bind.Container, container)))
            Add(other.Target, other.Storage.IsFile || other.Storage.Tree.HasFile(other.Subpath));
        foreach (var mount in container.Mounts!)
            Add(mount.Target!, isFile: false);
        foreach (var config in container.Configs ?? [])
            Add(Path.GetFullPath(config.File!.Name!, "/"), isFile: true);
        foreach (var secret in container.Secrets ?? [])
            Add(Path.GetFullPath(secret.File!.Name!, "/run/secrets"), isFile: true);

        void Add(string target, bool isFile)
        {
            if (PathNames.RelativePath(Target, target.TrimEnd('/')) is { Length: > 0 } relative)
                Storage.Tree.AddMountPoint(Path.Join(Subpath, relative), isFile);
        }
    }

    /// <param name="secret">the secret that holds the upload; null if nothing is uploaded</param>
    public void AddToContainer(string? secret, FileTargetDto owner)
    {
        var container = Bind.Container;
        if (secret is not null)
        {
            var file = owner with { Name = UploadNameAt(Target) };
            // Automatic secret rotation is off, so that the new files and the new image arrive in one revision.
            var reference = new SecretReferenceDto { SecretName = secret, File = file, Follow = false };
            container.Secrets = [.. container.Secrets ?? [], reference];
        }
        if (Storage.Volume is null)
            return;
        var subpath = Storage.IsFile ? Path.GetFileName(Storage.ProjectPath) : Subpath;
        var options = new VolumeOptionsDto
        {
            // World-writable, because the user who writes to an empty folder is unknown. An upload sets its own mode.
            Labels = Storage.Labels.Add(ContainerOptions.WorldWritableLabel, "true"),
            // Let Docker copy the image's files only into a writable mount of a whole volume that has no upload.
            // A node never writes an upload into a volume that contains other files, as they may be a task's data.
            NoCopy = secret is not null || subpath.Length > 0 || Bind.Mount.ReadOnly,
            Subpath = subpath.Length > 0 ? subpath : null,
        };
        container.Mounts =
        [
            .. container.Mounts!,
            new MountDto
            {
                Type = "volume", Source = Storage.Volume, Target = Target, ReadOnly = Bind.Mount.ReadOnly,
                VolumeOptions = options,
            },
        ];
    }
}
