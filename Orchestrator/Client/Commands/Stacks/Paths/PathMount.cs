using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>The volume or upload that replaces a relative bind mount source of a Compose file, such as <c>./data</c>.
/// An upload is a secret that contains the local files. It is mounted read-only, or it populates the volume.</summary>
/// <param name="Volume">null for a read-only upload</param>
internal sealed record PathRoot(string Stack, string Name, LocalTree Tree, string? Volume)
{
    /// <summary>Whether the path is a single file. A volume that holds a single file has a special name.</summary>
    public bool IsFile => Volume is null ? Tree.IsFile : Volume == PathNames.FileVolumeOf(Stack, Name);

    public ImmutableSortedDictionary<string, string> Labels => ImmutableSortedDictionary
        .Create<string, string>(StringComparer.Ordinal).Add(StackLabels.Namespace, Stack)
        .Add(UploadNames.PathLabel, Name);
}

/// <summary>Replaces one container's bind mount with a mount of a <see cref="PathRoot"/>, or of its subpath.</summary>
/// <param name="Use">the original bind mount, and its container</param>
internal sealed record PathMount(ProjectMount Use, PathRoot Root, string Target, string Subpath)
{
    /// <summary>Adds nested mount points to the upload, because Docker cannot create them if it is read-only.</summary>
    public void AddMountPoints(List<PathMount> all)
    {
        var container = Use.Container;
        foreach (var other in all.Where(other => ReferenceEquals(other.Use.Container, container)))
            Add(other.Target, other.Root.IsFile || other.Root.Tree.HasFile(other.Subpath));
        foreach (var mount in container.Mounts!)
            Add(mount.Target!, isFile: false);
        foreach (var config in container.Configs ?? [])
            Add(Path.GetFullPath(config.File!.Name!, "/"), isFile: true);
        foreach (var secret in container.Secrets ?? [])
            Add(Path.GetFullPath(secret.File!.Name!, "/run/secrets"), isFile: true);

        void Add(string target, bool isFile)
        {
            if (PathNames.RelativePath(Target, target.TrimEnd('/')) is { Length: > 0 } relative)
                Root.Tree.AddMountPoint(Path.Join(Subpath, relative), isFile);
        }
    }

    /// <param name="secret">the secret that holds the upload; null if nothing is uploaded</param>
    public void AddToContainer(string? secret, FileTargetDto owner)
    {
        var container = Use.Container;
        if (secret is not null)
        {
            var file = owner with { Name = UploadNames.Target + Target };
            // Automatic secret rotation is off, so that the new files and the new image arrive in one revision.
            var reference = new SecretReferenceDto { SecretName = secret, File = file, Follow = false };
            container.Secrets = [.. container.Secrets ?? [], reference];
        }
        if (Root.Volume is null)
            return;
        var subpath = Root.IsFile ? Path.GetFileName(Root.Name) : Subpath;
        var options = new VolumeOptionsDto
        {
            // World-writable, because the user who writes to an empty folder is unknown. An upload sets its own mode.
            Labels = Root.Labels.Add(ContainerOptions.WorldWritableLabel, "true"),
            // Let Docker copy the image's files only into a writable mount of a whole volume that has no upload.
            // A node never writes an upload into a volume that contains other files, as they may be a task's data.
            NoCopy = secret is not null || subpath.Length > 0 || Use.Mount.ReadOnly,
            Subpath = subpath.Length > 0 ? subpath : null,
        };
        container.Mounts =
        [
            .. container.Mounts!,
            new MountDto
            {
                Type = "volume", Source = Root.Volume, Target = Target, ReadOnly = Use.Mount.ReadOnly,
                VolumeOptions = options,
            },
        ];
    }
}
