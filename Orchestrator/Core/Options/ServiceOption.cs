using System.Runtime.CompilerServices;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>The declaration of a setting that has no field in Docker's service spec and is stored as a label.</summary>
public abstract class ServiceOption(string label)
{
    public string Label => label;

    public abstract OptionType Type { get; }

    /// <summary>The default as label text. Null if an absent label has no equivalent value.</summary>
    public abstract string? Default { get; }

    /// <summary>The flag of <c>service create</c> and <c>service update</c>, with its dashes.</summary>
    public required string Flag { get; init; }

    public required string Help { get; init; }

    public string DisplayName => $"label {label} ({Flag})";

    /// <summary>The option is part of the task template. Changing this after a release would replace tasks.</summary>
    public bool ReplacesTasks { get; init; }

    /// <summary>The value may contain a password, so it is hidden like that of a variable.</summary>
    public bool IsConfidential => Type.IsConfidential;

    public bool JobsOnly { get; init; }

    /// <summary>The container label of the same name is read if the service label is absent.</summary>
    public bool AllowedOnContainer { get; init; }

    /// <summary>Checks an active option against the rest of the spec. Returns an error message or null.</summary>
    public Func<ServiceSpec, string?>? Conflict { get; init; }

    public bool IsSet(ServiceSpec spec) => TextIn(spec) is not null;

    /// <summary>Whether the value enables the option. A disabled option is left out of the task template, and its
    /// conflicts are not checked.</summary>
    public abstract bool IsActive(string text);

    /// <returns>an error message, or null if the label is absent or valid</returns>
    public abstract string? Validate(string? text);

    public string? TextIn(ServiceSpec spec) =>
        spec.Labels.TryGetValue(label, out var text)
        || (AllowedOnContainer && spec.Template.Container.Labels.TryGetValue(label, out text)) ? text : null;
}

public sealed class ServiceOption<T>(string label, OptionType<T> type, string? defaultText = null)
    : ServiceOption(label)
{
    private readonly T _default = defaultText is null ? type.Empty : type.Parse(defaultText).Value;

    /// <summary>Parsed values, keyed by the label's string instance. An entry therefore cannot go stale, is shared by
    /// copies of a spec, and is collected with them. Null for an enum option, which is cheaper to parse.</summary>
    private readonly ConditionalWeakTable<string, StrongBox<T>>? _cache = type.Choices.IsEmpty ? [] : null;

    public override OptionType Type => type;

    public override string? Default => defaultText;

    /// <summary>The values that make the option active. By default every value does.</summary>
    public Func<T, bool>? ActiveWhen { get; init; }

    /// <summary>The typed value. Only the first read of a label that is set parses and allocates.</summary>
    public T Of(ServiceSpec spec)
    {
        var text = TextIn(spec);
        if (text is null || _cache is null)
            return Parse(text);
        return _cache.GetOrAdd(text, static (key, option) => new StrongBox<T>(option.Parse(key)), this).Value!;
    }

    /// <summary>The typed value, not cached: on an agent, each task has its own copy of the service's labels.</summary>
    public T Read(IReadOnlyDictionary<string, string>? labels) => Parse(labels?.GetValueOrDefault(Label));

    public override bool IsActive(string text) => ActiveWhen?.Invoke(Parse(text)) ?? true;

    public override string? Validate(string? text) => text is not null && type.Parse(text).Expected is { } expected
        ? $"label {Label}: invalid value{(IsConfidential ? "" : $" '{text}'")}: expected {expected}"
        : null;

    private T Parse(string? text)
    {
        if (text is null)
            return _default;
        var (value, expected) = type.Parse(text);
        return expected is null || type.IsLenient ? value : _default;
    }
}
