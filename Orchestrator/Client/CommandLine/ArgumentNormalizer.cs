using System.CommandLine;

namespace Orchestrator.Client.CommandLine;

/// <summary>
/// Parses GNU-style flags as docker does: <c>--flag value</c>, <c>--flag=value</c>, <c>-dq</c>, <c>-pVALUE</c>.
/// A flag that needs a value consumes the next word, even one with a leading dash. The output is unambiguous for any
/// parser: every flag by its full name with <c>=</c>, then <c>--</c>, then the arguments.
/// </summary>
internal sealed class ArgumentNormalizer(Command command, string path, bool stopAtFirstArgument)
{
    private readonly List<string> _flags = [];
    private readonly List<string> _arguments = [];
    private Queue<string> _unread = [];

    public bool HelpRequested { get; private set; }

    /// <summary>Receives the global flags that follow the command; null where they are not allowed.</summary>
    public GlobalOptions? Globals { get; set; }

    public IReadOnlyList<string> Arguments => _arguments;

    public IReadOnlyList<string> Tokens => [.. _flags, "--", .. _arguments];

    /// <exception cref="CliException">unknown flag, or a value is missing</exception>
    public ArgumentNormalizer Read(IReadOnlyList<string> words)
    {
        // In "exec web -it sh", flags may still follow the target "web".
        var argumentsAmongFlags = command is CliCommand { HasTargetBeforeCommand: true } ? 1 : 0;
        _unread = new(words);
        while (_unread.TryDequeue(out var word) && word != "--")
        {
            if (word is ['-', '-', ..])
                ReadLong(word);
            else if (word is ['-', _, ..])
                ReadShort(word);
            else
                _arguments.Add(word);
            if (stopAtFirstArgument && _arguments.Count > argumentsAmongFlags)
                break;
        }
        _arguments.AddRange(_unread);
        return this;
    }

    private void ReadLong(string word)
    {
        var parts = word.Split('=', 2);
        var (name, value) = (parts[0], parts.ElementAtOrDefault(1));
        if (name == "--help")
            HelpRequested = true;
        else if (Globals is not null && IsGlobal(name))
            Globals = Globals.With(name, value ?? TakeValue(name));
        else
        {
            var option = Find(name) ?? throw UnknownFlag(name, name);
            var isValueOptional = IsSwitch(option) || option.Arity.Equals(ArgumentArity.ZeroOrOne);
            AddFlag(option, value ?? (isValueOptional ? "true" : TakeValue(name)));
        }
    }

    /// <summary>Reads combined short flags. Only the last one may take a value.</summary>
    private void ReadShort(string word)
    {
        for (var at = 1; at < word.Length; at++)
        {
            var name = "-" + word[at];
            var rest = word[(at + 1)..];
            if (Globals is not null && IsGlobal(name) && !LacksDash(word))
            {
                Globals = Globals.With(name, rest.Length == 0 ? TakeValue(name) : rest.TrimStart('='));
                return;
            }
            if (name == "-h" && Find(name) is null)
            {
                HelpRequested = true;
                return;
            }
            // The error omits the rest of the word, which may be a secret, as in -pPASSWORD.
            var option = Find(name) ?? throw UnknownFlag(at == 1 ? name : $"{name} in {word[..(at + 1)]}", name);
            if (rest.StartsWith('=') || !IsSwitch(option))
            {
                AddFlag(option, rest switch { "" => TakeValue(name), ['=', .. var value] => value, _ => rest });
                return;
            }
            AddFlag(option, "true");
        }
    }

    /// <summary><c>-name</c> is a mistyped <c>--name</c>, and not the namespace <c>ame</c>.</summary>
    private bool LacksDash(string word)
    {
        var name = "-" + word.Split('=')[0];
        return Find(name) is not null || GlobalOptions.MayFollowCommand(name);
    }

    private bool IsGlobal(string name) => GlobalOptions.MayFollowCommand(name) && Find(name) is null;

    private void AddFlag(Option option, string value)
    {
        if (IsSwitch(option) && !bool.TryParse(value, out _))
            throw CliException.Usage($"{option.Name}={value}: use true or false", $"in \"swarmnet {path}\"");
        if (value.Length > 0)
            _flags.Add($"{option.Name}={value}");
        else
            _flags.AddRange([option.Name, value]); // the parser takes "--name=" for a missing value
    }

    private string TakeValue(string name) => _unread.TryDequeue(out var value)
        ? value
        : throw CliException.Usage($"the flag {name} needs a value", $"in \"swarmnet {path}\"", SeeHelp);

    private Option? Find(string name) =>
        command.Options.FirstOrDefault(option => option.Name == name || option.Aliases.Contains(name));

    private static bool IsSwitch(Option option) =>
        option.ValueType == typeof(bool) || option.ValueType == typeof(bool?);

    private string SeeHelp => $"See: swarmnet {path} --help";

    private CliException UnknownFlag(string shown, string name)
    {
        var known = command.Options.SelectMany(option => option.Aliases.Append(option.Name))
            .Where(text => text.Length > 2);
        var hint = Suggestions.DidYouMean(name, known);
        return CliException.Usage($"unknown flag: {shown}", $"in \"swarmnet {path}\"", hint ?? SeeHelp);
    }
}
