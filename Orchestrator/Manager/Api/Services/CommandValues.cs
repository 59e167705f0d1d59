using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Hides commands, arguments, health checks, probes and hooks wherever <see cref="VariableValues"/> are
/// hidden. Any word may be a password, even the first, so a command is hidden as a whole. Pure.</summary>
internal static class CommandValues
{
    private const string Hidden = HiddenValues.Placeholder;

    /// <summary>An empty word stays, because <c>[""]</c> only removes the image's entrypoint.</summary>
    public static ImmutableArray<string> Hide(ImmutableArray<string> words) => words is [] or [""] ? words : [Hidden];

    /// <summary>The first word of a health check is its kind, such as <c>CMD</c> or <c>NONE</c>.</summary>
    public static ImmutableArray<string> HideTest(ImmutableArray<string> test) =>
        test is [var kind, _, ..] ? [kind, Hidden] : test;

    public static bool IsHidden(string label) => ServiceOptions.Find(label) is { IsConfidential: true };

    public static string Hide(string label, string value) => value.Length > 0 && IsHidden(label) ? Hidden : value;

    public static ImmutableSortedDictionary<string, string> Hide(ImmutableSortedDictionary<string, string> labels) =>
        labels.SetItems(labels.Where(pair => IsHidden(pair.Key))
            .Select(pair => KeyValuePair.Create(pair.Key, Hide(pair.Key, pair.Value))));

    public static ContainerSpec Hide(ContainerSpec container) => container with
    {
        Command = Hide(container.Command),
        Args = Hide(container.Args),
        Health = container.Health is { } health ? health with { Test = HideTest(health.Test) } : null,
        Labels = Hide(container.Labels),
    };

    /// <summary>The commands of a preset are public.</summary>
    public static BackupPolicyDto Hide(BackupPolicyDto policy) => policy.Dump is not null ? policy : policy with
    {
        Command = policy.Command is [_, ..] ? [Hidden] : policy.Command,
        RestoreCommand = policy.RestoreCommand is [_, ..] ? [Hidden] : policy.RestoreCommand,
    };

    /// <summary>Replaces placeholders with the stored commands. The body is not validated yet.</summary>
    public static void Restore(ContainerSpecDto sent, ContainerSpec stored)
    {
        if (sent.Command is [Hidden] && !stored.Command.IsEmpty)
            sent.Command = stored.Command;
        if (sent.Args is [Hidden] && !stored.Args.IsEmpty)
            sent.Args = stored.Args;
        if (sent.Healthcheck is { Test: [_, Hidden] } check && stored.Health is { Test: [_, _, ..] test })
            check.Test = test;
        sent.Labels = Restore(sent.Labels, stored.Labels);
    }

    /// <inheritdoc cref="Restore(ContainerSpecDto, ContainerSpec)"/>
    public static IReadOnlyDictionary<string, string>? Restore(
        IReadOnlyDictionary<string, string>? sent, ImmutableSortedDictionary<string, string> stored) =>
        sent?.ToDictionary(pair => pair.Key, pair =>
            pair.Value == Hidden && IsHidden(pair.Key) ? stored.GetValueOrDefault(pair.Key, Hidden) : pair.Value);

    /// <summary>Keeps a spec that was read without values from replacing a command with the placeholder.</summary>
    /// <exception cref="ApiException">a word that is not stored yet has the placeholder</exception>
    public static void RejectHidden(string field, ImmutableArray<string> words, ImmutableArray<string> stored = default)
    {
        // Also as the end of an option, a header or a path, where the stored files of a stack have it.
        if (words.Any(word => word.Split(' ').Any(part => part.EndsWith(Hidden, StringComparison.Ordinal))
            && (stored.IsDefault || !stored.Contains(word))))
            throw ApiException.Bad($"{field} has the placeholder {Hidden} instead of its value: state the value, or "
                + "read the original as a user who may update it");
    }

    /// <inheritdoc cref="RejectHidden(string, ImmutableArray{string}, ImmutableArray{string})"/>
    public static void RejectHidden(
        ImmutableSortedDictionary<string, string> labels, ImmutableSortedDictionary<string, string>? stored)
    {
        foreach (var (label, value) in labels)
            if (IsHidden(label) && value != stored?.GetValueOrDefault(label))
                RejectHidden($"label {label}", [value, .. ProbeSyntax.ArgumentsOf(value)]);
    }

    /// <inheritdoc cref="RejectHidden(string, ImmutableArray{string}, ImmutableArray{string})"/>
    public static void RejectHidden(ContainerSpec container, ContainerSpec? stored)
    {
        RejectHidden("ContainerSpec.Command", container.Command, stored?.Command ?? []);
        RejectHidden("ContainerSpec.Args", container.Args, stored?.Args ?? []);
        RejectHidden("ContainerSpec.Healthcheck.Test", container.Health?.Test ?? [], stored?.Health?.Test ?? []);
        RejectHidden(container.Labels, stored?.Labels);
    }
}
