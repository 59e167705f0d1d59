using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.DryRuns;

/// <summary>Describes a dry run's changes, and their effect on tasks. The result has no times and no new IDs, so that
/// equal plans have equal descriptions. Pure.</summary>
internal static class DryRunChanges
{
    /// <param name="before">of all namespaces, like <paramref name="after"/></param>
    public static DryRunDto Between(StateSnapshot before, StateSnapshot after, DateTimeOffset now)
    {
        var objects = StateDifference.Between(before, after).Select(key => (
            Old: StoredKinds.Of(key.Table).Find(before, key.Key), Next: StoredKinds.Of(key.Table).Find(after, key.Key)))
            .ToList();
        var files = objects.Select(pair => pair.Next ?? pair.Old).OfType<SecretOrConfig>()
            .DistinctBy(file => (file is Secret, file.Name)).Select(file => OfFile(before, after, file));
        var others = objects.Select(pair => Describe(after, pair.Old, pair.Next));
        return new()
        {
            Id = IdentityOf(objects.Select(pair => pair.Old)),
            Changes =
            [
                .. files.Concat(others).OfType<StackChangeDto>()
                    .OrderBy(change => change.Kind, StringComparer.Ordinal)
                    .ThenBy(change => change.Name, StringComparer.Ordinal),
                .. objects.Select(pair => pair.Old).OfType<Node>()
                    .SelectMany(node => DisplacedTasks.Of(before, after, node.Id, now)),
            ],
        };
    }

    /// <summary>Adds the changed fields and the effect on tasks.</summary>
    /// <param name="after">the view of the service's namespace</param>
    /// <param name="next">null for a removal</param>
    public static StackChangeDto OfService(StateSnapshot after, StackChangeDto change, Service old, Service? next)
    {
        if (next is null)
        {
            var running = after.TasksOf(old.Id).Values.Count(task => !task.Status.State.IsTerminal());
            return change with { Summary = $"{Tasks(running)} would stop" };
        }
        var plan = RevisionMapper.ToDto(after, old, next, warnings: null);
        var removed = next.Spec.Mode.Kind == ModeKind.Replicated && next.Spec.Mode.Replicas < old.Spec.Mode.Replicas
            ? plan.Tasks - (int)next.Spec.Mode.Replicas
            : 0;
        return change with
        {
            Fields = plan.Changes,
            Resumes = old.UpdateStatus is { IsPaused: true } && next.UpdateStatus is { State: UpdateState.Updating },
            Summary = plan.RunsAgain ? "the job would run again"
                : removed > 0 ? $"{removed} of {Tasks(plan.Tasks)} would stop"
                : $"{plan.Replaced} of {Tasks(plan.Tasks)} would be replaced",
        };

        static string Tasks(int count) => count == 1 ? "1 task" : $"{count} tasks";
    }

    /// <summary>Versions are no part of it, because they also advance with an object's status.</summary>
    private static string IdentityOf(IEnumerable<IStoreObject?> changed)
    {
        var lines = from old in changed
                    where old is Service or SecretOrConfig or Node or User or SwarmNetwork or PluginRecord
                    select $"{old.Key} {old.Meta.CreatedAt.UtcTicks} {(old as Service)?.Revision}";
        return Convert.ToHexStringLower(
            SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', lines.Order(StringComparer.Ordinal)))));
    }

    private static StackChangeDto? Describe(StateSnapshot after, IStoreObject? old, IStoreObject? next)
    {
        var change = new StackChangeDto
        {
            Name = AuditNames.NameOf(next ?? old) ?? "",
            Action = old is null ? StackChangeDto.Create : next is null ? StackChangeDto.Remove : StackChangeDto.Update,
        };
        return (next ?? old) switch
        {
            Service service => OfService(
                after.In(service.Namespace), change with { Kind = StackChangeDto.Service }, old as Service ?? service,
                next as Service),
            Node => change with { Kind = "node", Fields = Differences(SettingsOf(old), SettingsOf(next)) },
            User => change with { Kind = "user", Fields = Differences(SettingsOf(old), SettingsOf(next)) },
            SwarmNetwork when next is null => change with { Kind = StackChangeDto.Network },
            PluginRecord plugin => change with
            {
                Kind = "plugin", Name = plugin.Name, Action = StackChangeDto.Update,
                Summary = !plugin.Enabled ? "it would not run"
                    : old is PluginRecord { Enabled: true } ? "it would restart with these settings"
                    : "it would start",
            },
            BackupRun run when old is null => change with
            {
                Kind = run.IsRestore ? "restore" : "backup", Name = run.Volume,
                Summary = run is { IsRestore: true, Snapshot: [_, ..] } ? $"from snapshot {run.Snapshot}" : null,
            },
            _ => null,
        };
    }

    /// <summary>Each version of a secret or config is an object of its own.</summary>
    private static StackChangeDto OfFile(StateSnapshot before, StateSnapshot after, SecretOrConfig file)
    {
        var (old, next) = (CurrentIn(before), CurrentIn(after));
        return new()
        {
            Kind = file is Secret ? StackChangeDto.Secret : StackChangeDto.Config, Name = file.Name,
            Action = old is null ? StackChangeDto.Create : next is null ? StackChangeDto.Remove : StackChangeDto.Rotate,
            Summary = next?.Number > old?.Number ? $"version {next!.Number} would replace version {old!.Number}" : null,
        };

        SecretOrConfig? CurrentIn(StateSnapshot state) => file is Secret
            ? state.In(file.Namespace).SecretNamed(file.Name)
            : state.In(file.Namespace).ConfigNamed(file.Name);
    }

    private static Dictionary<string, string> SettingsOf(IStoreObject? value) => value switch
    {
        // The label that moves the volumes holds the time of the request.
        Node { Spec: var spec } => new(spec.Labels.Select(label => label.Key == LabelNames.MoveVolumes
            ? KeyValuePair.Create("volumes", "move")
            : KeyValuePair.Create($"label {label.Key}", label.Value)))
        {
            ["availability"] = $"{spec.Availability}".ToLowerInvariant(), ["role"] = $"{spec.Role}".ToLowerInvariant(),
        },
        User user => new()
        {
            ["roles"] = string.Join(", ", user.Bindings), ["credentials"] = $"{user.Credentials.Length}",
        },
        _ => [],
    };

    private static IReadOnlyList<SpecChangeDto>? Differences(
        Dictionary<string, string> before, Dictionary<string, string> after) => after.Count == 0 ? null : Wire.OrNull(
    [
        .. from name in before.Keys.Union(after.Keys).Order(StringComparer.Ordinal)
           where before.GetValueOrDefault(name) != after.GetValueOrDefault(name)
           select new SpecChangeDto
           {
               Field = name, Subject = name, Before = before.GetValueOrDefault(name),
               After = after.GetValueOrDefault(name),
           },
    ]);
}
