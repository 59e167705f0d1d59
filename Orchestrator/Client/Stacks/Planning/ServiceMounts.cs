using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Reads a service's mounts. Also records in the <see cref="Stack"/> which sources are in the project, and
/// which have an explicit <c>rw</c>. A deployment needs both to choose between uploads and volumes.</summary>
internal sealed class ServiceMounts(Section service, Stack stack)
{
    private const string Volumes = "volumes";
    private const string Tmpfs = "tmpfs";
    private const string SharedMemory = "/dev/shm";
    private const string SeLinuxAdvice = "set the SELinux label of the directory on the nodes";

    private static readonly string[] Propagations = ["private", "rprivate", "shared", "rshared", "slave", "rslave"];

    private static readonly string[] Consistencies = ["consistent", "cached", "delegated"];

    public IReadOnlyList<MountDto>? All()
    {
        var mounts = new List<MountDto>();
        foreach (var item in service.Items(Volumes))
            if ((item is YamlText text ? ParseShort(text) : ParseLong(item)) is { } mount)
                mounts.Add(mount);
        if (stack.IsCompose)
            stack.ExplicitlyWritable.UnionWith(
                mounts.Where(mount => !mount.ReadOnly).Select(mount => mount.Source ?? ""));
        mounts.AddRange(service.Texts(Tmpfs).Select(ParseTmpfs));
        if (service.Bytes("shm_size") is { } size)
            mounts.Add(TmpfsOf(SharedMemory, new TmpfsOptionsDto { SizeBytes = size }));
        return mounts.Count > 0 ? mounts : null;
    }

    private static bool IsPath(string source) => source is ['.' or '/' or '~', ..];

    private MountDto? ParseShort(YamlText text)
    {
        var spec = ShortMount.Of(text.Text);
        var mount = spec.Source.Length == 0
            ? new MountDto { Type = "volume", Target = spec.Target }
            : Create(IsPath(spec.Source) ? "bind" : "volume", spec.Source, spec.Target, text.Location);
        if (spec.Target is not ['/' or '{', ..])
            Error(text.Location, $"\"{Excerpt.Of(spec.Target)}\" is not an absolute path in the container: use a "
                + "value such as data:/var/lib/data");
        foreach (var option in spec.Options.Split(',', StringSplitOptions.RemoveEmptyEntries))
            if (mount is not null)
                Apply(option, mount, text.Location);
        // As in Docker Compose, only the short syntax creates a missing source folder.
        if (mount is { Type: "bind", Source: { } source } && !source.Contains("{{", StringComparison.Ordinal))
        {
            if (stack.ProjectPaths.ContainsKey(source))
                stack.LocalFolders.Add(source);
            else
                stack.ShortBindSources.Add(source);
        }
        return mount;
    }

    private void Apply(string option, MountDto mount, SourceLocation location)
    {
        switch (option)
        {
            case "rw":
                stack.ExplicitlyWritable.Add(mount.Source ?? "");
                return;
            case "ro":
                mount.ReadOnly = true;
                return;
            case "nocopy" when mount.Type == "volume":
                mount.VolumeOptions = (mount.VolumeOptions ?? new VolumeOptionsDto()) with { NoCopy = true };
                return;
            case "z" when mount.Type == "volume": // the engine's default for volumes
                return;
            case "z" or "Z":
                service.Warning(Volumes, $"z or Z has no effect: {SeLinuxAdvice}", location);
                return;
            case var _ when mount.Type == "bind" && Propagations.Contains(option):
                mount.BindOptions = new BindOptionsDto { Propagation = option };
                return;
            case var _ when Consistencies.Contains(option):
                mount.Consistency = option;
                return;
            default:
                Error(location, $"\"{Excerpt.Of(option)}\" is not a valid {mount.Type} option: expected one of ro, rw, "
                    + (mount.Type == "bind" ? string.Join(", ", Propagations) : "nocopy"));
                return;
        }
    }

    private MountDto? ParseLong(YamlValue item)
    {
        if (service.Of(item, service.PathOf(Volumes)) is not { } part)
            return null;
        var type = part.Choice("type", "volume", "bind", Tmpfs);
        var (source, target) = (part.Text("source"), part.Text("target"));
        var readOnly = part.Flag("read_only");
        var consistency = part.Text("consistency");
        var (pathVolume, backup) = (part.Text(PlannedPathVolume.Key), part.Child(BackupSection.Key));
        var (bind, volume, tmpfs) = (part.Child("bind"), part.Child("volume"), part.Child(Tmpfs));
        part.ReportUnknownKeys();
        CheckRequiredKeys(part, item.Location, type, source, target);
        foreach (var (key, options) in new[] { ("bind", bind), ("volume", volume), (Tmpfs, tmpfs) })
            if (type is not null && options is not null && key != type)
                part.Error(key, $"these options do not apply to type: {type}");
        if (type is null || target is null)
            return null;
        var mount = string.IsNullOrEmpty(source)
            ? new MountDto { Type = type, Target = target }
            : Create(type, source, target, part.LocationOf("source"));
        if (mount is null)
            return null;
        if (readOnly == false)
            stack.ExplicitlyWritable.Add(mount.Source ?? "");
        mount.ReadOnly = readOnly ?? false;
        if (pathVolume is { Length: > 0 })
            ChooseVolume(part, mount, pathVolume);
        if (backup is not null && mount is { Type: "bind", Source: { } path } && !path.Contains('{'))
            stack.Volumes.AddBackup(path, backup);
        else if (backup is not null)
            part.Error(BackupSection.Key, "in a mount, this applies only to a path without a template: for a volume, "
                + "move it to the top-level volumes");
        mount.Consistency = consistency;
        mount.BindOptions = bind?.ReadAll(Bind);
        mount.VolumeOptions = volume is null ? mount.VolumeOptions : Volume(volume, mount.VolumeOptions);
        mount.TmpfsOptions = tmpfs?.ReadAll(TmpfsOptions);
        return mount;
    }

    private void ChooseVolume(Section part, MountDto mount, string name)
    {
        const string Key = PlannedPathVolume.Key;
        if (mount is not { Type: "bind", Source: { } source } || !stack.ProjectPaths.ContainsKey(source))
        {
            part.Error(Key, "applies only to a bind mount of a project path, such as ./data: remove this key");
            return;
        }
        if (stack.PathVolumes.TryGetValue(source, out var other) && other.Name != name)
            part.Error(Key, $"the same path has the volume {Excerpt.Of(other.Name)} at {other.Location}: choose one");
        stack.PathVolumes.TryAdd(source, new(name, part.LocationOf(Key)));
        if (!mount.ReadOnly) // a path that looks like configuration would become an upload
            stack.ExplicitlyWritable.Add(source);
    }

    private void CheckRequiredKeys(Section part, SourceLocation location, string? type, string? source, string? target)
    {
        if (type is null && !part.Has("type")) // an invalid type is already reported
            Error(location, "type is missing: specify volume, bind or tmpfs");
        if (target is null)
            Error(location, "target is missing: specify the path in the container");
        if (type == "bind" && string.IsNullOrEmpty(source))
            Error(location, "source is missing: specify the path on the nodes");
        if (type == Tmpfs && source is not null)
            part.Error("source", "a tmpfs mount has no source: remove this key");
    }

    private MountDto? Create(string type, string source, string target, SourceLocation location)
    {
        if (type == "bind")
        {
            var path = source[0] == '/'
                ? WithoutLinkOfShell(source, location.Source.Folder)
                : stack.Project.Sources.FullPath(source, location.Source.Folder);
            AddProjectPath(path, source, location);
            return new MountDto { Type = type, Source = path, Target = target };
        }
        if (stack.Volumes.Find(source, location, service.PathOf(Volumes)) is not { } volume)
            return null;
        if (volume.Options.DriverConfig?.Options?.GetValueOrDefault("device") is ['/', ..] device)
            AddProjectPath(device, device, location);
        return new MountDto { Type = type, Source = volume.Name, Target = target, VolumeOptions = volume.Options };
    }

    /// <summary>A shell's <c>${PWD}</c> may reach the project folder through a link, such as that to the current
    /// release. The path then means the same as its relative form.</summary>
    private string WithoutLinkOfShell(string path, string folder) =>
        stack.Project.Variables.Find("PWD") is ['/', _, ..] shell && shell != folder
        && MountSources.IsWithin(path, shell)
        && stack.Project.Stat(shell) is { } linked && linked.Inode == stack.Project.Stat(folder)?.Inode
            ? folder + path[shell.TrimEnd('/').Length..]
            : path;

    /// <summary>Records a host path that is relative, or inside the project as <c>${PWD}/data</c> is.</summary>
    private void AddProjectPath(string path, string asWritten, SourceLocation location)
    {
        var isInside = path != "/" && $"{path}/".StartsWith(location.Source.Folder + "/", StringComparison.Ordinal);
        var differsByNode = path.Contains(".Node.", StringComparison.Ordinal); // a template, as in {{.Node.ID}}
        if ((asWritten[0] != '/' || isInside) && !differsByNode && !path.Contains('\0', StringComparison.Ordinal))
            stack.ProjectPaths[path] = asWritten;
    }

    private static BindOptionsDto Bind(Section bind)
    {
        var recursive = bind.Choice("recursive", "enabled", "disabled", "writable", "readonly");
        var options = new BindOptionsDto
        {
            Propagation = bind.Choice("propagation", Propagations),
            CreateMountpoint = bind.Flag("create_host_path") ?? false,
            NonRecursive = recursive == "disabled",
            ReadOnlyNonRecursive = recursive == "writable",
            ReadOnlyForceRecursive = recursive == "readonly",
        };
        bind.Ignore("selinux", SeLinuxAdvice);
        return options;
    }

    private static VolumeOptionsDto Volume(Section volume, VolumeOptionsDto? declared)
    {
        var labels = volume.Map("labels");
        var options = (declared ?? new VolumeOptionsDto()) with
        {
            NoCopy = volume.Flag("nocopy") ?? false,
            Subpath = volume.Text("subpath"),
        };
        volume.ReportUnknownKeys();
        return labels is null ? options : options with
        {
            Labels = (options.Labels ?? labels).ToImmutableSortedDictionary(StringComparer.Ordinal).SetItems(labels),
        };
    }

    private static TmpfsOptionsDto TmpfsOptions(Section tmpfs) =>
        new() { SizeBytes = tmpfs.Bytes("size") ?? 0, Mode = FileModes.Of(tmpfs) ?? 0 };

    /// <summary><c>/run:size=64m,mode=1777,exec</c></summary>
    private MountDto ParseTmpfs(YamlText text)
    {
        var parts = text.Text.Split(':', 2);
        var (options, flags, isReadOnly) = (new TmpfsOptionsDto(), new List<string>(), false);
        foreach (var option in parts is [_, var list] ? list.Split(',') : [])
            try
            {
                if (option.StartsWith("size=", StringComparison.Ordinal))
                    options.SizeBytes = SizeSyntax.ParseBytes(option["size=".Length..]);
                else if (option.StartsWith("mode=", StringComparison.Ordinal))
                    options.Mode = FileModes.Parse(option["mode=".Length..]);
                else if (option is "ro" or "rw")
                    isReadOnly = option == "ro";
                else if (TmpfsFlags.IsValid(option))
                    flags.Add(option);
                else
                    service.Warning(Tmpfs, $"{Excerpt.Of(option)} has no effect: the supported options are size, mode, "
                        + $"ro, rw, {TmpfsFlags.List}", text.Location);
            }
            catch (FormatException e)
            {
                service.Error(Tmpfs, e.Message, text.Location);
            }
        // Stating the defaults must not replace the tasks of a service that is stored without them.
        if (!flags.TrueForAll(TmpfsFlags.IsDefault))
            options.Options = flags.ConvertAll(flag => flag.Split('='));
        return TmpfsOf(target: parts[0], options) with { ReadOnly = isReadOnly };
    }

    private static MountDto TmpfsOf(string target, TmpfsOptionsDto options) => new()
    {
        Type = Tmpfs,
        Target = target,
        TmpfsOptions = options == new TmpfsOptionsDto() ? null : options,
    };

    private void Error(SourceLocation location, string text) => service.Error(Volumes, text, location);
}
