using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>The PersistentVolumes of all namespaces. Each binds to at most one PersistentVolumeClaim.</summary>
internal sealed class PersistentVolumes(KubernetesObject[] all)
{
    private readonly List<KubernetesObject> _free = [.. all.OrderBy(obj => obj.Name, StringComparer.Ordinal)];
    private readonly HashSet<KubernetesObject> _matched = [];
    private readonly HashSet<KubernetesObject> _mounted = [];

    /// <summary>Whether the claim is pre-bound by volumeName or claimRef. Such claims are bound first.</summary>
    public bool IsReserved(KubernetesObject claim) =>
        claim.Spec["volumeName"].Text is not null || _free.Exists(volume => IsReservedFor(volume, claim));

    /// <returns>the PersistentVolume now bound to the claim; null if the claim gets a named Docker volume</returns>
    public KubernetesObject? Take(KubernetesObject claim)
    {
        var (name, storageClass) = (claim.Spec["volumeName"], claim.Spec["storageClassName"]);
        var selector = LabelSelector.Of(claim.Spec["selector"]);
        var found = name.Text is not null
            ? _free.Find(volume => volume.Name == name.Text)
            : _free.Find(volume => IsReservedFor(volume, claim)) ?? Match(claim, selector);
        if (found is not null)
            _free.Remove(found);
        else if (name.Text is not null)
            name.Error($"PersistentVolume {Excerpt.Of(name.Text)} is not defined, or another claim has it");
        else if (selector.Requirements.Length > 0)
            claim.Spec["selector"].Error("no free PersistentVolume matches");
        else if (storageClass.Text is not null)
            storageClass.Warn("no PersistentVolume has this class, so the claim is a local volume");
        return found;
    }

    public KubernetesObject? FindFree(string? storageClass) => _free.Find(volume =>
        storageClass is not null && volume.Spec["storageClassName"].Text == storageClass);

    public void MarkMounted(KubernetesObject volume) => _mounted.Add(volume);

    public void ReportUnclaimed()
    {
        foreach (var volume in all.Except(_mounted))
            volume.Root.Skip("has no effect: no workload mounts a claim that matches it");
    }

    /// <summary>Matches by selector and storage class. The match must be unique, because bindings are not stored and
    /// the next deployment could otherwise bind the claim to other data.</summary>
    private KubernetesObject? Match(KubernetesObject claim, LabelSelector selector)
    {
        var matches = _free.Concat(_matched).Where(volume => !volume.Spec["claimRef"].Exists
            && selector.Matches(volume.Labels)
            && volume.Spec["storageClassName"].Text == claim.Spec["storageClassName"].Text).ToArray();
        if (matches.Length == 0)
            return null;
        var isUnique = matches.Length == 1 && _matched.Add(matches[0]); // false if an earlier claim matched it too
        if (!isUnique)
            claim.Spec.Error($"PersistentVolume {matches[0].Name} is one of several that match, or matches several "
                + "claims: set volumeName, or a storage class that no PersistentVolume has");
        else
            claim.Spec.Warn($"uses PersistentVolume {matches[0].Name}, whose class matches: set volumeName to keep it");
        return matches[0];
    }

    private static bool IsReservedFor(KubernetesObject volume, KubernetesObject claim)
    {
        var claimRef = volume.Spec["claimRef"];
        return (claimRef["name"].Text, claimRef["namespace"].Text ?? claim.Namespace) == (claim.Name, claim.Namespace);
    }
}

/// <summary>Translates PersistentVolumeClaims into mounts: a PersistentVolume or a named volume.</summary>
internal sealed class VolumeClaims
{
    public const string Kind = "PersistentVolumeClaim";

    public const string SinglePodMode = "ReadWriteOncePod";

    private readonly ObjectSet _set;
    private readonly PersistentVolumes _volumes;
    private readonly ClaimBackups _backups;
    private readonly Dictionary<KubernetesObject, KubernetesObject?> _bound = [];
    private readonly HashSet<KubernetesObject> _mounted = [];

    public VolumeClaims(ObjectSet set, PersistentVolumes volumes, ClaimBackups backups)
    {
        (_set, _volumes, _backups) = (set, volumes, backups);
        foreach (var claim in set.All(Kind).OrderByDescending(volumes.IsReserved).ToArray())
        {
            _bound[claim] = volumes.Take(claim);
            backups.Add(claim.Annotations, _bound[claim] is null ? claim.Name : null, claim);
        }
    }

    public static void CheckSinglePod(Workload workload, ObjectSet set)
    {
        foreach (var name in workload.SharedClaims)
            if (set.Find(Kind, name)?.Spec["accessModes"] is { } modes
                && modes.Texts.Contains(SinglePodMode)
                && (workload.Replicas > 1 || set.Workloads.Count(obj => obj.SharedClaims.Contains(name)) > 1))
                modes.Error("ReadWriteOncePod allows one pod, but several mount the claim");
    }

    public static MountDto BindMount(Field hostPath, bool creates)
    {
        if (hostPath["path"].Text is not ['/', ..])
            hostPath["path"].Error("expected an absolute path");
        return new MountDto
        {
            Type = "bind",
            Source = TemplateText.Escape(hostPath["path"].Text!),
            BindOptions = new() { CreateMountpoint = creates && hostPath["type"].Text is null or "DirectoryOrCreate" },
        };
    }

    /// <summary>Derives the volume's name from its options, because Docker cannot change them later.</summary>
    public static MountDto Nfs(Field nfs, IEnumerable<string> mountOptions)
    {
        var options = new SortedDictionary<string, string>(StringComparer.Ordinal)
        {
            ["type"] = "nfs",
            ["o"] = string.Join(',', mountOptions.Prepend($"addr={nfs["server"].Text}")),
            ["device"] = $":{nfs["path"].Text}",
        };
        return new MountDto
        {
            Type = "volume",
            Source = ObjectNames.OfService($"nfs {options["device"]} {options["o"]}"),
            ReadOnly = nfs["readOnly"].IsTrue,
            VolumeOptions = new() { NoCopy = true, DriverConfig = new() { Name = "local", Options = options } },
        };
    }

    /// <summary>Translates a StatefulSet's volumeClaimTemplate into a mount with one volume per replica.</summary>
    public MountDto OfTemplate(Field template, Workload workload)
    {
        var (metadata, spec) = (template["metadata"], template["spec"]);
        metadata.MarkRead("labels");
        spec.MarkRead("accessModes"); // one replica uses each volume
        if (spec["storageClassName"].Text is not null)
            spec["storageClassName"].Warn("has no effect: each replica gets a local volume");
        if (spec["volumeName"].Text is not null || spec["selector"].Entries.Any())
            spec.Error("a claim template cannot choose a PersistentVolume: remove volumeName and selector");
        if (!ObjectNames.IsValid(metadata["name"].Text!, int.MaxValue, "-."))
            metadata["name"].Error("use lower-case letters, digits and hyphens");
        var prefix = $"{metadata["name"].Text}-{workload.Source.Name}-";
        var matching = _volumes.FindFree(spec["storageClassName"].Text)
            ?? _bound.Where(pair => pair.Key.Name.StartsWith(prefix, StringComparison.Ordinal))
                .Select(pair => pair.Value).FirstOrDefault(volume => volume is not null);
        if (matching is not null)
            template.Error($"would use PersistentVolume {matching.Name}, but each replica gets a new local volume: "
                + "remove the PersistentVolume, or mount it through a claim in the pod's volumes");
        workload.HasNamedVolumes = true;
        var name = prefix + "{{.Task.Ordinal}}";
        _backups.Add(metadata["annotations"], name, workload.Source);
        return NamedVolume(name);
    }

    /// <returns>null, with an error reported, if the claim is not defined</returns>
    public MountDto? OfClaim(Field name, Workload workload)
    {
        if (_set.Find(Kind, name.Text) is not { } claim)
            return OfExistingClaim(name, workload);
        _mounted.Add(claim);
        claim.Spec.MarkRead("accessModes");
        if (_bound[claim] is not { } volume)
            return SharedVolume(claim.Name, workload);
        _volumes.MarkMounted(volume);
        var spec = volume.Spec;
        spec.MarkRead("storageClassName");
        spec["claimRef"].MarkRead("name", "namespace");
        workload.Constraints.AddRange(NodeTerms.Required(spec["nodeAffinity"]["required"]));
        if (spec["nfs"].Exists)
            return Nfs(spec["nfs"], spec["mountOptions"].Texts);
        var (hostPath, local) = (spec["hostPath"], spec["local"]);
        if (local.Exists)
            return BindMount(local, creates: false);
        if (hostPath.Exists)
            return BindMount(hostPath, creates: true);
        spec.Error("set hostPath, local or nfs");
        return null;
    }

    /// <returns>null if the files do not define the claim</returns>
    public Field? AccessModesOf(string? claim) => _set.Find(Kind, claim)?.Spec["accessModes"];

    public void ReportUnused()
    {
        foreach (var claim in _bound.Keys.Except(_mounted))
            claim.Root.Skip("no workload mounts it; its volume is created with the first one that does");
    }

    private MountDto? OfExistingClaim(Field name, Workload workload)
    {
        if (_set.FindExisting(Kind, name) is not { } claim)
        {
            _set.ReportMissing(Kind, name, ", unless the namespace has an applied PersistentVolume");
            return null;
        }
        var mount = SharedVolume(claim.Name, workload) with { Source = claim.Name };
        // The volume outlives the stack, and does not belong to it.
        mount.VolumeOptions!.Labels =
            mount.VolumeOptions.Labels!.Where(label => label.Key != StackLabels.Namespace).ToDictionary();
        return mount;
    }

    private MountDto SharedVolume(string claim, Workload workload)
    {
        workload.HasNamedVolumes = true;
        workload.SharedClaims.Add(claim);
        return NamedVolume(claim);
    }

    /// <summary>As in Kubernetes, the volume is world-writable and is not populated from the image.</summary>
    private MountDto NamedVolume(string name) => new()
    {
        Type = "volume",
        Source = _set.Prefixed(name),
        VolumeOptions = new VolumeOptionsDto
        {
            NoCopy = true,
            Labels = new SortedDictionary<string, string>(StringComparer.Ordinal)
            {
                [StackLabels.Namespace] = _set.Stack,
                [ContainerOptions.WorldWritableLabel] = "true",
            },
        },
    };
}
