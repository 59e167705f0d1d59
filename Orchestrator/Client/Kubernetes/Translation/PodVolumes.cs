using System.Globalization;
using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Translates a Kubernetes pod's volumes into Docker mounts, secrets and configs.</summary>
internal sealed class PodVolumes
{
    private const uint DirectoryMode = 0b111_101_101;
    private const int MaxNameLength = 63;

    private readonly Workload _workload;
    private readonly SortedSet<string> _claimedTargets = new(StringComparer.Ordinal);
    private readonly OrderedDictionary<string, Source> _sources = new(StringComparer.Ordinal);

    public PodVolumes(Workload workload, ObjectSet set, KeyFiles keyFiles, VolumeClaims claims)
    {
        _workload = workload;
        var mounted = workload.Containers.SelectMany(container => container["volumeMounts"].Items)
            .Select(volumeMount => volumeMount["name"].Text!).ToHashSet(StringComparer.Ordinal);
        var templates = workload.Spec["volumeClaimTemplates"].Items;
        foreach (var volume in workload.Pod["volumes"].Items)
        {
            var name = volume["name"];
            if (!ObjectNames.IsValid(name.Text!, MaxNameLength, "-"))
                name.Error($"use at most {MaxNameLength} lower-case letters, digits and hyphens");
            if (volume.Entries.Count(entry => entry.Field.Exists) > 2) // the name and one type
                volume.Error("set only one type of volume");
            if (templates.Any(template => template["metadata"]["name"].Text == name.Text))
                volume.Skip("has no effect: the claim template of the same name replaces it");
            else if (!mounted.Contains(name.Text!)) // as in Kubernetes, an unmounted volume's Secret need not exist
                volume.Skip("has no effect: no container mounts it");
            else if (!_sources.TryAdd(name.Text!, SourceOf(volume)))
                name.Error($"another volume is named {Excerpt.Of(name.Text!)}");
        }
        foreach (var template in templates)
            if (template["metadata"]["name"].Text is not { } name)
                template["metadata"].Error("the field name is required");
            else if (mounted.Contains(name))
                _sources[name] = new Source(template, claims.OfTemplate(template, workload), null)
                {
                    AccessModes = template["spec"]["accessModes"],
                };
            else
                template.Skip("has no effect: no container mounts it");

        Source SourceOf(Field volume) => ProjectedFiles.Of(volume, workload, set, keyFiles) is { } projected
            ? new Source(volume, null, projected)
            : new Source(volume, MountOf(volume, claims), null)
            {
                AccessModes = claims.AccessModesOf(volume["persistentVolumeClaim"]["claimName"].Text),
            };
    }

    /// <summary>Returns the container's mounts, or null if it has none, and adds its secrets and configs.</summary>
    public List<MountDto>? Mount(Field container, FileReferences references)
    {
        var mounts = new List<MountDto>();
        var targets = new HashSet<string>(StringComparer.Ordinal);
        var files = new SortedDictionary<string, ProjectedFile>(StringComparer.Ordinal);
        // Process parent directories first, because a nested mount hides the parent's files at its path.
        foreach (var volumeMount in container["volumeMounts"].Items.OrderBy(item => TargetOf(item).Length))
        {
            var (name, target) = (volumeMount["name"].Text!, TargetOf(volumeMount));
            var subPath = RelativePath.Of(volumeMount["subPath"]);
            if (!targets.Add(target))
                volumeMount["mountPath"].Error($"another volume is mounted at {Excerpt.Of(target)}");
            foreach (var hidden in files.Keys.Where(path => RelativePath.Below(path, target) is not null).ToArray())
                files.Remove(hidden);
            if (!_sources.TryGetValue(name, out var source))
                volumeMount["name"].Error($"the pod has no volume {Excerpt.Of(name)}");
            else if (source.Files is not null)
                mounts.AddRange(ProjectFiles(source.Files, volumeMount, target, subPath, files));
            else if (source.Mount is not null)
                mounts.Add(MountAt(source, volumeMount, target, subPath));
        }
        foreach (var (path, file) in files)
            references.Add(file.File, path, file.Mode);
        return mounts.Count > 0 ? mounts : null;
    }

    private static string TargetOf(Field volumeMount) =>
        Path.TrimEndingDirectorySeparator(Path.GetFullPath(volumeMount["mountPath"].Text!, "/"));

    /// <summary>Adds a volume's secrets and configs to <paramref name="files"/>, by path in the container.</summary>
    /// <returns>the mount of their directory; none if the subPath selects a single file</returns>
    private static MountDto[] ProjectFiles(
        IReadOnlyDictionary<string, ProjectedFile> volumeFiles, Field volumeMount, string target, string subPath,
        SortedDictionary<string, ProjectedFile> files)
    {
        volumeMount.MarkRead("readOnly"); // secrets and configs are always read-only
        if (volumeFiles.TryGetValue(subPath, out var single))
        {
            files[target] = single;
            return [];
        }
        var count = files.Count;
        foreach (var (path, file) in volumeFiles)
            if ((subPath.Length == 0 ? path : RelativePath.Below(path, subPath)) is { } below)
                files[$"{target}/{below}"] = file;
        if (subPath.Length > 0 && files.Count == count)
            volumeMount["subPath"].Warn(
                $"the volume has no file {Excerpt.Of(subPath)}, so an empty directory is mounted");
        // An empty tmpfs hides the image's files in this directory, as the volume does in Kubernetes.
        var options = new TmpfsOptionsDto { Mode = DirectoryMode, SizeBytes = 1 << 20 };
        return [new MountDto { Type = "tmpfs", Target = TemplateText.Escape(target), TmpfsOptions = options }];
    }

    private static MountDto EmptyDirMount(string name, Field emptyDir)
    {
        var options = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var size = Quantity.Of(emptyDir["sizeLimit"]);
        if (emptyDir["medium"].Text is not null)
        {
            options[PodNames.ScratchMedium] = "memory";
            if (size > 0)
                options[PodNames.ScratchSize] = size.Value.ToString(CultureInfo.InvariantCulture);
        }
        else if (size > 0)
        {
            emptyDir["sizeLimit"].Warn("has no effect: the size of a scratch volume on disk is not limited");
        }
        var driver = new DriverDto { Name = PodNames.ScratchDriver, Options = options.Count > 0 ? options : null };
        return new MountDto { Type = "volume", Source = name, VolumeOptions = new() { DriverConfig = driver } };
    }

    private MountDto? MountOf(Field volume, VolumeClaims claims)
    {
        if (volume["persistentVolumeClaim"] is { Exists: true } claim)
            return claims.OfClaim(claim["claimName"], _workload) is { } mount
                ? mount with { ReadOnly = claim["readOnly"].IsTrue || mount.ReadOnly }
                : null;
        volume.MarkRead("ephemeral"); // it is treated like an emptyDir
        if (volume["hostPath"].Exists)
            return VolumeClaims.BindMount(volume["hostPath"], creates: true);
        return volume["nfs"].Exists
            ? VolumeClaims.Nfs(volume["nfs"], [])
            : EmptyDirMount(volume["name"].Text!, volume["emptyDir"]);
    }

    private MountDto MountAt(Source source, Field volumeMount, string target, string subPath)
    {
        var mount = source.Mount! with { Target = TemplateText.Escape(target) };
        mount.ReadOnly |= volumeMount["readOnly"].IsTrue;
        var isScratch = mount.VolumeOptions?.DriverConfig?.Name == PodNames.ScratchDriver;
        // Two pods must not write to the same local data, so an update stops the old pod first.
        _workload.NeedsStopFirst |= !mount.ReadOnly && !isScratch && !source.Field["nfs"].Exists;
        if (!mount.ReadOnly && source.AccessModes?.Texts.Contains(VolumeClaims.SinglePodMode) == true)
            AddClaim(mount.Target!, volumeMount["mountPath"]);
        var (propagation, recursion) = (volumeMount["mountPropagation"], volumeMount["recursiveReadOnly"]);
        if (mount.BindOptions is not { } bind)
        {
            if (propagation.Text is not (null or "None"))
                propagation.Warn("has no effect: only host paths propagate mounts");
            mount.VolumeOptions = mount.VolumeOptions! with { Subpath = subPath.Length > 0 ? subPath : null };
            return mount;
        }
        return mount with
        {
            Source = subPath.Length == 0 ? mount.Source : Path.Join(mount.Source, TemplateText.Escape(subPath)),
            BindOptions = bind with
            {
                Propagation = propagation.Text switch
                {
                    "HostToContainer" => "rslave",
                    "Bidirectional" => "rshared",
                    _ => null,
                },
                ReadOnlyForceRecursive = recursion.Text == "Enabled",
            },
        };
    }

    private void AddClaim(string target, Field mountPath)
    {
        if (target.Contains(',', StringComparison.Ordinal)) // commas separate the label's targets
        {
            mountPath.Warn($"contains a comma, so {VolumeClaims.SinglePodMode} is not enforced for this mount");
            return;
        }
        _claimedTargets.Add(target);
        _workload.Options.Set(ServiceOptions.SingleWriter, string.Join(',', _claimedTargets), mountPath);
    }

    /// <param name="Files">by relative path; null unless the volume consists of secrets and configs</param>
    private sealed record Source(Field Field, MountDto? Mount, IReadOnlyDictionary<string, ProjectedFile>? Files)
    {
        /// <summary>Null unless the volume is a PersistentVolumeClaim.</summary>
        public Field? AccessModes { get; init; }
    }
}
