using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Syntax;
using Orchestrator.Client.Transport;
using Orchestrator.Client.Upgrades;

namespace Orchestrator.Client.CommandLine;

/// <summary>One run of one command: its flags, its arguments, the daemon and the terminal.</summary>
internal sealed class Invocation(CliCommand command, ParseResult parsed, CliContext context, GlobalOptions globals)
    : IDisposable
{
    private readonly Dictionary<string, Invocation> _namespaces = new(StringComparer.Ordinal);
    private ApiClient? _client;
    private ApiAddress? _address;
    private bool _sharesTransport;

    public CliContext Context => field ??= context with { Error = WithHints(context.Error) };

    /// <summary>Adds <see cref="Hints"/> to human-readable reports only. Data is written unchanged.</summary>
    public TextWriter Out => field ??= IsReport ? WithHints(context.Out) : context.Out;

    public TextWriter Error => Context.Error;

    /// <summary>Selected lazily, so that a damaged context does not block the commands that repair it.</summary>
    public ApiAddress Address => _address ??= new AddressSelection(globals, context) { HostChoice = HostChoice }
        .Select() with { Gate = WriteGate.For(command, this), IsDryRun = IsDryRun };

    /// <summary>No request of the command can change anything.</summary>
    public bool IsDryRun => context.IsDryRun || (command.PlansFirstChange && IsOn(PlannedChange.FlagName));

    /// <summary>The command runs on the daemon's host, and sees its files.</summary>
    public bool IsOnNode => Address.SocketPath is not null && !context.HasUploadedProject;

    public bool ActsOnOneHost =>
        command.ActsOnOneHost || (command.Path.Split(' ')[0] == "node" && Arguments.Contains("self"));

    public GlobalOptions Globals => globals;

    /// <summary>Adds flags to suggested commands. Automatic for errors, reports and <see cref="Error"/>.</summary>
    public CommandHints Hints
    {
        get
        {
            var isHostImplied = globals.Context is null && globals.Host == context.Variable(ApiAddress.Variable);
            // The variable may have been set for this command only.
            var ns = globals.Namespace ?? context.Variable(GlobalOptions.NamespaceVariable);
            return new(isHostImplied ? "" : globals.HintFlags, command.ChangesMembership)
            {
                Namespace = string.IsNullOrEmpty(ns) ? null : ns,
            };
        }
    }

    public HashSet<string> ShownWarnings { get; } = new(StringComparer.Ordinal);

    public DateTimeOffset Now => context.Clock.GetUtcNow();

    public ApiClient Api => _client ??= new ApiClient(Address, context.Clock) { OnWarning = WarnOnce };

    /// <summary>Prints all of the warnings, even those that were shown before.</summary>
    public void Warn(IEnumerable<string>? warnings)
    {
        foreach (var warning in warnings ?? [])
        {
            ShownWarnings.Add(warning);
            Error.WriteLine($"Warning: {warning}");
        }
    }

    public void WarnOnce(string warning)
    {
        if (ShownWarnings.Add(warning))
            Error.WriteLine($"Warning: {warning}");
    }

    /// <summary>Returns this invocation for another namespace. The result is disposed with this instance.</summary>
    public Invocation In(string ns)
    {
        if (!_namespaces.TryGetValue(ns, out var other))
            _namespaces[ns] = other = new Invocation(command, parsed, context, globals with { Namespace = ns })
            {
                _address = Address with { Namespace = GlobalOptions.CheckNamespace(ns, InCommand) },
                _sharesTransport = true,
            };
        return other;
    }

    /// <summary>The same command with another standard output. The caller disposes it.</summary>
    public Invocation WritingTo(TextWriter output) =>
        new(command, parsed, context with { Out = output }, globals) { _address = Address, _sharesTransport = true };

    /// <summary>The same command for a daemon whose transport has another owner. The caller disposes it.</summary>
    public Invocation Through(ApiAddress address) =>
        new(command, parsed, context, globals) { _address = address, _sharesTransport = true };

    /// <summary>Another command as a step of this one, whose standard output is kept free. The caller disposes it.
    /// </summary>
    public Invocation Step(CliCommand step, IReadOnlyList<string> words)
    {
        var tokens = new ArgumentNormalizer(step, step.Path, stopAtFirstArgument: false).Read(words).Tokens;
        var result = step.Parse(tokens, new ParserConfiguration { ResponseFileTokenReplacer = null });
        return new(step, result, context with { Out = context.Error }, globals)
        {
            _address = Address, _sharesTransport = true,
        };
    }

    /// <summary>The kind of the objects that the arguments name; null if they name none.</summary>
    public ArgumentKind? ArgumentKind => command.Completes;

    public IReadOnlyList<string> Arguments => parsed.GetValue<string[]>(CliCommand.ArgumentsName) ?? [];

    public bool Has(string flag) => parsed.GetResult(flag) is { } result && result.Tokens.Count > 0;

    /// <summary>Unlike <see cref="Has"/>, also true for a switch.</summary>
    public bool IsGiven(string flag) => parsed.GetResult(flag) is OptionResult { Implicit: false };

    public bool IsOn(string flag) => parsed.GetValue<bool>(flag);

    /// <summary>The flag's value; null when it was not given.</summary>
    public string? Text(string flag) => parsed.GetValue<string>(flag) switch
    {
        { } format when flag == "--format" && !context.AllowsTemplates
            && format.Contains("{{", StringComparison.Ordinal) =>
            throw CliException.Usage("templates are not available here: use --format json"),
        var text => text,
    };

    public IReadOnlyList<string> List(string flag) => parsed.GetValue<string[]>(flag) ?? [];

    /// <summary>Adds the key=value pairs of a repeatable flag to the map; null without flag and map.</summary>
    public IReadOnlyDictionary<string, string>? Map(string flag, IReadOnlyDictionary<string, string>? map = null)
    {
        foreach (var text in List(flag))
            map = Read(flag, text, pair => KeyValues.With(map, pair));
        return map;
    }

    public IReadOnlyDictionary<string, string>? EditLabels(IReadOnlyDictionary<string, string>? labels)
    {
        var removed = List("--label-rm");
        ListFlag.WarnIfMissing(this, "--label-rm", removed.Where(key => labels?.ContainsKey(key) != true));
        return Map("--label-add", KeyValues.Without(labels, removed));
    }

    public T? Parse<T>(string flag, Func<string, T> parse)
        where T : struct => Text(flag) is { } text ? Read(flag, text, parse) : null;

    public IReadOnlyList<T> ParseEach<T>(string flag, Func<string, T> parse) =>
        List(flag).Select(text => Read(flag, text, parse)).ToList();

    /// <summary>A timestamp or a duration ago, in the API's form; null when the flag was not given.</summary>
    public string? Time(string flag) => Text(flag) is { } text ? Time(flag, text) : null;

    /// <summary>A date without an offset is in the client's time zone, as in Docker's client.</summary>
    public string Time(string flag, string text) =>
        Read(flag, text, time => TimeSyntax.ToUnixSeconds(time, Now, context.Clock.LocalTimeZone));

    public ulong? Count(string flag) => Parse(flag, ParseCount);

    public static ulong ParseCount(string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new FormatException($"\"{text}\" is not a non-negative integer");

    /// <summary>The flag's value, which must be an allowed one; null when it was not given.</summary>
    public string? Choice(string flag, params string[] allowed)
    {
        if (Text(flag) is not { } text || allowed.Contains(text, StringComparer.Ordinal))
            return Text(flag);
        var hint = Suggestions.DidYouMean(text, allowed);
        throw CliException.Usage($"{flag} {text}: use one of {string.Join(", ", allowed)}", InCommand, hint);
    }

    /// <param name="allowed">the supported filter keys; if empty, the server validates the keys</param>
    public IReadOnlyList<KeyValuePair<string, string>> Filters(params string[] allowed) =>
        ParseEach("--filter", text => FilterSyntax.Parse(text, allowed));

    public T Read<T>(string flag, string text, Func<string, T> parse)
    {
        try
        {
            return parse(text);
        }
        catch (FormatException e)
        {
            throw CliException.Usage(
                $"invalid {flag}: {e.Message}", $"in {flag} {text}", $"See: swarmnet {command.Path} --help");
        }
    }

    private HostChoice HostChoice => command.Path switch
    {
        _ when ActsOnOneHost => HostChoice.FirstOnly,
        "info" or "version" or "doctor" => HostChoice.FirstResponding,
        _ => HostChoice.HealthyManager,
    };

    private bool IsReport => command.Path.Split(' ') switch
    {
        ["explain", _] => Text("--format") != "json",
        ["volume" or "certificate" or "node", "inspect"] => IsGiven("--pretty"),
        ["volume", "backup"] => IsGiven("--show"),
        ["service", "create"] => IsGiven("--dry-run"),
        _ => false,
    };

    private TextWriter WithHints(TextWriter output) =>
        Hints.IsEmpty ? output : new HintWriter(output, Hints with { TargetsHost = false });

    private string InCommand => $"in \"swarmnet {command.Path}\"";

    public void Dispose()
    {
        foreach (var other in _namespaces.Values)
            other.Dispose();
        _client?.Dispose();
        if (!_sharesTransport)
            _address?.Transport?.Dispose();
    }
}
