using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Planning;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Reads backup policies from the annotations of PersistentVolumeClaims and volumeClaimTemplates.</summary>
/// <param name="files">maps each key of a Kubernetes Secret to a Docker secret</param>
internal sealed class ClaimBackups(ObjectSet set, KeyFiles files)
{
    private const string Name = BackupSection.Annotation;
    private const string Prefix = $"{Name}.";

    private readonly SortedDictionary<string, PlannedBackup> _planned = new(StringComparer.Ordinal);

    public ImmutableArray<PlannedBackup> Planned => [.. _planned.Values];

    /// <param name="volume">without the stack's prefix; null if the claim uses a PersistentVolume</param>
    public void Add(Field annotations, string? volume, KubernetesObject owner)
    {
        ImmutableArray<YamlEntry> entries =
        [
            .. from entry in (annotations.Value as YamlMap)?.Entries ?? []
               where BackupSection.IsAnnotation(entry.Key)
               select entry with { Key = entry.Key.Replace(Prefix, "", StringComparison.Ordinal) },
        ];
        if (entries.IsEmpty)
            return;
        if (volume is null)
        {
            annotations.Error("only local volumes can be backed up, but the claim uses a PersistentVolume");
            return;
        }
        var problems = new ProblemList();
        // The annotations are read as if they were the backup section of a Compose file.
        var section = new Section(new YamlMap(entries, annotations.Location), Name, problems);
        var policy = new BackupSection(section, key => SecretOf(annotations[Prefix + key]), certificatesOf: pem => pem)
            .Read(set.Prefixed(volume), set.Stack);
        foreach (var problem in problems.All)
            annotations.Error(problem.Text);
        _planned[policy.Volume] = new(policy, annotations.Location, owner.Origin);
    }

    private string SecretOf(Field reference)
    {
        var text = reference.Text ?? "";
        if (text.Split('/') is [{ Length: > 0 } name, { Length: > 0 } key])
            return files.Resolve(KeyFiles.Secret, reference.WithText(name), reference.WithText(key), isOptional: false)
                ?.Name ?? text;
        if (set.Find(KeyFiles.Secret, text) is not null)
            reference.Error($"name a key of the Secret: {text}/KEY");
        return text;
    }
}
