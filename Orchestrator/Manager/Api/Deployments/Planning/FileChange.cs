using System.Security.Cryptography;
using Orchestrator.Control.Secrets;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Secrets;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>The change to a secret or config.</summary>
/// <param name="Current">null if the object is new</param>
/// <param name="Action">one of <see cref="StackChangeDto.Action"/>; an update changes only the labels</param>
internal sealed record FileChange(FileKind Kind, DesiredFileDto Planned, SecretOrConfig? Current, string Action)
{
    public string Name => Planned.Name;

    /// <summary>Null if the object is external.</summary>
    public TaskFileSpecDto? Desired => Planned.Spec;

    public bool IsRotation => Action == StackChangeDto.Rotate;

    /// <summary>The files now have the content that a command or a rollback has stored.</summary>
    public bool IsAdopted => !IsRotation && Current is Secret { DeployedDigest.Length: > 0 }
        && Desired is { Data: not null } or { Driver: not null }
        && StackChanges.StackOf(Desired.Labels) == StackChanges.StackOf(Current.Labels);

    public static FileChange Of(StackChanges changes, FileKind kind, DesiredFileDto planned)
    {
        var current = kind.Named(changes.State, planned.Name);
        var action = (planned.Spec, current) switch
        {
            (null, _) => StackChangeDto.None,
            (_, null) => StackChangeDto.Create,
            _ => ActionFor(changes, kind, planned, current),
        };
        return new(kind, planned, current, action);
    }

    public bool IsUsedBy(ServiceSpecDto? spec) =>
        spec is not null && (Kind == FileKind.Secret ? spec.SecretNames() : spec.ConfigNames()).Contains(Name);

    public static bool AreSame(
        IReadOnlyDictionary<string, string>? first, IReadOnlyDictionary<string, string>? second) =>
        Wire.Strings(first).SequenceEqual(Wire.Strings(second));

    private static string ActionFor(StackChanges changes, FileKind kind, DesiredFileDto planned, SecretOrConfig current)
    {
        var (desired, shown) = (planned.Spec!, SecretOrConfigMapper.ToDto(current, changes.Manager.Caller).Spec);
        // Otherwise a caller could test guesses of a value that it can neither read nor replace.
        changes.Require(
            Verb.Update, "secret", current is Secret && (desired.Driver is null || planned.Equivalent is not null));
        var stored = current is Secret ? current.Data : shown.Data ?? default;
        var isSame = (desired.Driver ?? shown.Driver) is null
            ? Has(desired.Data ?? default)
            : desired.Driver?.Name == shown.Driver?.Name && AreSame(desired.Driver?.Options, shown.Driver?.Options);
        if (planned.Equivalent is { } other && (isSame || Has(other.Data)))
        {
            if (!isSame && other.Warning is { } warning)
                changes.Warnings.Add(warning);
            desired.Data = null; // not to be stored
            return StackChangeDto.None;
        }
        var hasOtherOwner = StackChanges.StackOf(desired.Labels) != StackChanges.StackOf(current.Labels);
        if (current is Secret { IsManual: true } && !hasOtherOwner
            && SecretOrConfigMapper.FromDto(kind, current.Id, desired) is var content
            && ManualRotations.Keeps(current, content))
        {
            changes.Kept.Add(ManualRotations.Describe(changes.State, current, content));
            (desired.Data, desired.Driver, desired.Templating) = (null, null, null); // leaves only the labels to update
        }
        else if (!isSame || shown.Templating?.Name != desired.Templating?.Name)
            return StackChangeDto.Rotate;
        // Another owner's object with the same content keeps its labels, so that it outlives the stack.
        return hasOtherOwner || AreSame(desired.Labels, current.Labels) ? StackChangeDto.None : StackChangeDto.Update;

        bool Has(ReadOnlyMemory<byte> data) => CryptographicOperations.FixedTimeEquals(data.Span, stored.Span);
    }
}
