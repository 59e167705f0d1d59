using System.Globalization;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>The top-level volumes of a stack. A node creates a volume when a task needs it.</summary>
internal sealed class StackVolumes
{
    private readonly SortedDictionary<string, StackVolume> _volumesByKey = new(StringComparer.Ordinal);
    private readonly List<(StackVolume Volume, Section Section, string? Source)> _backups = [];
    private readonly HashSet<string> _mounted = [];
    private readonly ProblemList _problems;

    public StackVolumes(Section root, StackNaming naming)
    {
        _problems = root.Problems;
        foreach (var (key, volume) in root.Children("volumes"))
        {
            var backup = volume.Child(BackupSection.Key);
            _volumesByKey[key] = Plan(key, volume, naming);
            if (backup is not null)
                _backups.Add((_volumesByKey[key], backup, null));
        }
    }

    /// <returns>null, with an error reported, if the volume is not defined</returns>
    public StackVolume? Find(string key, SourceLocation location, string path)
    {
        if (_volumesByKey.TryGetValue(key, out var volume))
        {
            _mounted.Add(volume.Name);
            return volume;
        }
        _problems.Error(location, $"{path}: volume \"{Excerpt.Of(key)}\" is not defined in the top-level "
            + "\"volumes\" section. " + (Suggestions.DidYouMean(Excerpt.Of(key), _volumesByKey.Keys)
                ?? $"Add it there ({Excerpt.Of(key)}:), or use ./{Excerpt.Of(key)} for a bind mount"));
        return null;
    }

    /// <param name="source">of a bind mount</param>
    public void AddBackup(string source, Section section) =>
        _backups.Add((new(PathNames.OfHostPath(source), new VolumeOptionsDto(), IsExternal: true), section, source));

    /// <summary>Reads the volumes' backup policies, and marks the secrets that they refer to as used.</summary>
    public ImmutableArray<PlannedBackup> PlanBackups(Stack stack, string name)
    {
        List<PlannedBackup> planned = [];
        foreach (var (volume, section, source) in _backups)
        {
            var (sources, location) = (stack.Project.Sources, section.LocationOf(BackupSection.CertificatesKey));
            var policy = new BackupSection(
                section, key => stack.Secrets.NameInCluster(section.Text(key)!),
                file => sources.ReadText(sources.FullPath(file, location.Source.Folder), location))
                .Read(volume.Name, name);
            if (planned.Exists(other => other.Policy.Volume == policy.Volume))
                section.Error($"{source ?? $"volume {policy.Volume}"} already has a policy under another key: remove "
                    + "one of the two");
            if (!volume.IsExternal && !_mounted.Contains(volume.Name))
                _problems.Warning(
                    section.Location, $"{section.Path}: may have no effect: no service mounts this volume");
            planned.Add(new(policy, section.Location) { Source = source });
        }
        return [.. planned];
    }

    private static StackVolume Plan(string key, Section volume, StackNaming naming)
    {
        if (ExternalName.Of(volume, key) is { } external)
            return new StackVolume(external, new VolumeOptionsDto(), IsExternal: true);
        if (volume.Text("driver") == PodNames.ScratchDriver)
            return Scratch(key, volume);
        var (driver, options) = (volume.Text("driver"), volume.Map("driver_opts"));
        var labels = volume.Map("labels");
        if (labels?.Keys.FirstOrDefault(BackupSection.IsAnnotation) is { } label)
            volume.Warning("labels", $"{Excerpt.Of(label)} has no effect: write the policy in {BackupSection.Key}");
        var planned = new StackVolume(volume.Text("name") ?? naming.NameOf(key), new VolumeOptionsDto
        {
            Labels = naming.Label(labels),
            DriverConfig = driver is null && options is null
                ? null : new DriverDto { Name = driver, Options = options },
        });
        volume.ReportUnknownKeys();
        return planned;
    }

    /// <summary>A scratch volume belongs to one task, like an emptyDir, so it gets no stack prefix or labels.</summary>
    private static StackVolume Scratch(string key, Section volume)
    {
        var options = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var driverOptions = volume.Child("driver_opts");
        if (driverOptions?.Choice(PodNames.ScratchMedium, "disk", "memory") is { } medium)
            options[PodNames.ScratchMedium] = medium;
        if (driverOptions?.Bytes(PodNames.ScratchSize) is { } size)
            options[PodNames.ScratchSize] = size.ToString(CultureInfo.InvariantCulture);
        driverOptions?.ReportUnknownKeys();
        volume.ReportUnknownKeys();
        return new StackVolume(key, new VolumeOptionsDto
        {
            DriverConfig = new() { Name = PodNames.ScratchDriver, Options = options.Count > 0 ? options : null },
        });
    }
}

/// <param name="Name">the volume's name on the nodes</param>
internal sealed record StackVolume(string Name, VolumeOptionsDto Options, bool IsExternal = false);
