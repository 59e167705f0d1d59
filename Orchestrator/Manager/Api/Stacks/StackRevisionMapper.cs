using Orchestrator.Control.Backups;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Describes a stack's history. Secrets and configs appear only with their version numbers. Pure.</summary>
internal static class StackRevisionMapper
{
    /// <summary>Oldest first.</summary>
    public static IReadOnlyList<StackRevisionDto> ToDto(
        StateSnapshot state, StackRevisions history, bool showsValues) =>
    [
        .. history.All.Select((revision, index) => new StackRevisionDto
        {
            Number = revision.Number,
            CreatedAt = revision.Meta.CreatedAt,
            Current = index == history.All.Count - 1,
            Status = StatusOf(history, revision),
            MadeBy = Wire.OrNull(revision.Author),
            ClientLogin = Wire.OrNull(revision.ClientLogin),
            Commit = RevisionOrigin.ToDto(revision.Commit),
            ImageCommit = RevisionOrigin.ToDto(ImageCommitOf(history, revision)),
            OneShots = Wire.OrNull(revision.StartedOneShots),
            RollbackTo = revision.RollbackTo,
            // An unfinished revision has recorded no objects yet, so the stack's current objects stand in for them.
            Changes = Between(
                state, index == 0 ? new() { Stack = revision.Stack } : history.All[index - 1],
                revision.IsUnfinished ? new StackObjects(state, revision.Stack).RecordIn(revision) : revision,
                showsValues),
        }),
    ];

    /// <summary>Adds the differences between the stack's present objects and those of the target.</summary>
    public static StackRollbackDto WithFields(StackRollbackDto plan, StateSnapshot state, StackRevision target)
    {
        var present = new StackObjects(state, target.Stack).RecordIn(new() { Stack = target.Stack });
        var resolver = new RollbackTarget(state, target); // a rollback keeps rotations and some settings
        var services = target.Services.Select(service => service with { Spec = resolver.Resolve(service.Spec) });
        var fields = Between(state, present, target with { Services = [.. services] }, showsValues: false)
            .ToDictionary(item => (item.Kind, item.Name), item => item.Fields);
        var changes = plan.Changes.Select(
            change => change with { Fields = fields.GetValueOrDefault((change.Kind, change.Name)) });
        return plan with { Changes = [.. changes] };
    }

    /// <summary>A deployment without a build has its own commit's files, but the images of an earlier one.</summary>
    private static GitCommit? ImageCommitOf(StackRevisions history, StackRevision revision)
    {
        var first = history.All.First(other => !revision.BuiltImages.Except(other.BuiltImages).Any());
        return revision.BuiltImages.IsEmpty || first.Commit?.Id == revision.Commit?.Id ? null : first.Commit;
    }

    public static string StatusOf(StackRevisions history, StackRevision revision) => revision switch
    {
        { IsUnfinished: true } => "unfinished", // an older record of an interrupted command
        { HasFailed: true } when history.OnlyInheritsFailure(revision) => "external",
        _ when history.HasFailed(revision) => "failed",
        // Deploying the same objects again has failed. The revision was ready once, so it stays a rollback target.
        { Deployment.State: DeploymentState.Failed } when revision.Number == history.Newest!.Number => "failed",
        { HasSucceeded: false, Deployment.State: DeploymentState.Superseded } => "superseded",
        { IsExternal: true } => "external", // another command, such as service update, has made the change
        { HasSucceeded: false } => "unfinished", // the services are not ready yet
        _ => "deployed",
    };

    private static IReadOnlyList<StackChangeDto> Between(
        StateSnapshot state, StackRevision before, StackRevision after, bool showsValues)
    {
        return
        [
            .. Compare(StackChangeDto.Service, item => item.Services.Select(service => service.Spec), spec => spec.Name,
                (old, next) => OfService(state, old, next, showsValues)),
            .. Compare(StackChangeDto.ServiceName, item => item.ServiceNames, name => name.Name, WithoutDetails),
            .. Compare(StackChangeDto.Secret, item => Files(item, isSecret: true), file => file.Name, OfFile),
            .. Compare(StackChangeDto.Config, item => Files(item, isSecret: false), file => file.Name, OfFile),
            .. Compare(StackChangeDto.BackupPolicy, item => item.BackupPolicies.Select(PresetCommands.Comparable),
                item => item.Volume, WithoutDetails),
        ];

        IEnumerable<RecordedFile> Files(StackRevision revision, bool isSecret) =>
            StackRetention.FilesOf(state, revision).Where(file => file.IsSecret == isSecret);

        // fieldsOf returns null for an unchanged object, and an empty list for a change without details.
        IEnumerable<StackChangeDto> Compare<T>(
            string kind, Func<StackRevision, IEnumerable<T>> objects, Func<T, string> nameOf,
            Func<T?, T, IReadOnlyList<SpecChangeDto>?> fieldsOf) where T : class
        {
            var earlier = objects(before).ToDictionary(nameOf, StringComparer.Ordinal);
            foreach (var next in objects(after))
            {
                var action = earlier.Remove(nameOf(next), out var old) ? StackChangeDto.Update : StackChangeDto.Create;
                if (fieldsOf(old, next) is { } fields)
                    yield return new() { Kind = kind, Name = nameOf(next), Action = action, Fields = fields };
            }
            foreach (var name in earlier.Keys.Order(StringComparer.Ordinal))
                yield return new() { Kind = kind, Name = name, Action = StackChangeDto.Remove };
        }
    }

    private static IReadOnlyList<SpecChangeDto>? OfService(
        StateSnapshot state, ServiceSpec? old, ServiceSpec next, bool showsValues)
    {
        if (old is null)
            return [new() { Field = "TaskTemplate.ContainerSpec.Image", After = next.Template.Container.Image }];
        if (StackObjects.AreSame(old, next))
            return null;
        var fields = SpecDifferences.Between(state, old, next, showsValues);
        return [.. fields.Where(item => item.Field != $"Labels.{StackLabels.Image}")];
    }

    private static SpecChangeDto[]? OfFile(RecordedFile? old, RecordedFile next) => old is not null && old.Id != next.Id
        ? [new() { Field = "Version", Before = $"{old.Number}", After = $"{next.Number}" }]
        : WithoutDetails(old, next);

    private static SpecChangeDto[]? WithoutDetails<T>(T? old, T next) where T : class =>
        old is not null && Canonical.Same(old, next) ? null : [];
}
