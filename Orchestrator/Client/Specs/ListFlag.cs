using System.CommandLine;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Specs;

/// <summary>
/// A setting with several values: one flag when a service is created (<c>--env</c>), a pair when it is updated
/// (<c>--env-add</c>, <c>--env-rm</c>).
/// </summary>
internal abstract record ListFlag(string Name, string Description)
{
    public required FlagSection Section { get; init; }

    public string Value { get; init; } = "list";

    /// <summary>One-letter name at creation, with its dash.</summary>
    public string? Alias { get; init; }

    public string RemoveHelp { get; init; } = "a value";

    public Option CreateOption => Flag.List("--" + Name, Description, Value, Alias).In(Section);

    public IEnumerable<Option> UpdateOptions =>
    [
        Flag.List($"--{Name}-add", $"Add or replace: {Description}", Value).In(Section),
        Flag.List($"--{Name}-rm", $"Remove {RemoveHelp}").In(Section),
    ];

    public void ApplyCreate(Invocation cli, ServiceSpecDto spec) => Add(cli, "--" + Name, spec);

    public void ApplyUpdate(Invocation cli, ServiceSpecDto spec)
    {
        Remove(cli, $"--{Name}-rm", spec);
        Add(cli, $"--{Name}-add", spec);
    }

    /// <summary>A missing entry is not an error, so that scripts can be rerun. The warning reveals typos.</summary>
    public static void WarnIfMissing(Invocation cli, string flag, IEnumerable<string> texts)
    {
        foreach (var text in texts)
            cli.Error.WriteLine(
                $"Warning: {flag} {text}: {cli.Arguments[0]} has no matching entry, so nothing was removed");
    }

    protected abstract void Add(Invocation cli, string flag, ServiceSpecDto spec);

    protected abstract void Remove(Invocation cli, string flag, ServiceSpecDto spec);
}

/// <summary>Values in order; adding one with a known key replaces the old one in its place.</summary>
internal sealed record OrderedFlag<T>(string Name, string Description) : ListFlag(Name, Description)
{
    public required Func<string, IReadOnlyList<T>> Parse { get; init; }

    public required Func<T, string> Key { get; init; }

    public required Func<ServiceSpecDto, IReadOnlyList<T>?> Get { get; init; }

    public required Action<ServiceSpecDto, IReadOnlyList<T>?> Set { get; init; }

    /// <summary>Whether an argument of --X-rm matches a value. By default it is compared with the key.</summary>
    public Func<string, T, bool>? Matches { get; init; }

    /// <summary>Splits a text given to --X-rm, if --X-add takes several values in one text.</summary>
    public Func<string, string[]>? Split { get; init; }

    protected override void Add(Invocation cli, string flag, ServiceSpecDto spec)
    {
        var added = cli.ParseEach(flag, Parse).SelectMany(values => values).ToList();
        if (added.Count == 0)
            return;
        var all = (Get(spec) ?? []).ToList();
        foreach (var value in added)
            KeyValues.Put(all, value, Key);
        Set(spec, all);
    }

    protected override void Remove(Invocation cli, string flag, ServiceSpecDto spec)
    {
        var texts = cli.List(flag).SelectMany(text => Split?.Invoke(text) is [_, ..] items ? items : [text]).ToList();
        if (texts.Count == 0)
            return;
        var (values, matches) = (Get(spec) ?? [], Matches ?? ((text, value) => Key(value) == text));
        WarnIfMissing(cli, flag, texts.Where(text => !values.Any(value => matches(text, value))));
        if (values.Count > 0)
            Set(spec, values.Where(value => !texts.Any(text => matches(text, value))).ToList());
    }
}

/// <summary><c>key=value</c> pairs without an order.</summary>
internal sealed record MapFlag(string Name, string Description) : ListFlag(Name, Description)
{
    public required Func<ServiceSpecDto, IReadOnlyDictionary<string, string>?> Get { get; init; }

    public required Action<ServiceSpecDto, IReadOnlyDictionary<string, string>?> Set { get; init; }

    protected override void Add(Invocation cli, string flag, ServiceSpecDto spec)
    {
        foreach (var text in cli.List(flag))
            Set(spec, cli.Read(flag, text, pair => KeyValues.With(Get(spec), pair)));
    }

    protected override void Remove(Invocation cli, string flag, ServiceSpecDto spec)
    {
        if (cli.List(flag) is not { Count: > 0 } keys)
            return;
        var map = Get(spec);
        WarnIfMissing(cli, flag, keys.Where(key => map?.ContainsKey(key) != true));
        if (map is not null)
            Set(spec, KeyValues.Without(map, keys));
    }
}
