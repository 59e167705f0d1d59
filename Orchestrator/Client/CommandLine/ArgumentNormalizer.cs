using System.CommandLine;

namespace Orchestrator.Client.CommandLine;

/// <summary>
/// Parses GNU-style flags as docker does: <c>--flag value</c>, <c>--flag=value</c>, <c>-dq</c>, <c>-pVALUE</c>.
/// A flag that needs a value consumes the next word, even one with a leading dash. The output is unambiguous for any
/// parser: every flag by its full name with <c>=</c>, then <c>--</c>, then the arguments. The private methods that
/// read a flag return the index of the last word that they have consumed.
/// </summary>
internal sealed class ArgumentNormalizer(Command command, string path, bool stopAtFirstArgument)
{
    private readonly List<string> _flags = [];
    private readonly List<string> _arguments = [];

    public bool HelpRequested { get; private set; }

    /// <summary>Receives the global flags that follow the command; null where they are not allowed.</summary>
    public GlobalOptions? Globals { get; set; }

    public IReadOnlyList<string> Arguments => _arguments;

    public IReadOnlyList<string> Tokens => [.. _flags, "--", .. _arguments];

    /// <exception cref="CliException">unknown flag, or a value is missing</exception>
    public ArgumentNormalizer Read(IReadOnlyList<string> words)
    {
        for (var i = 0; i < words.Count; i++)
        {
            var word = words[i];
            if (word == "--")
            {
                _arguments.AddRange(words.Skip(i + 1));
                break;
            }
            if (word.Length > 1 && word[0] == '-')
                i = word[1] == '-' ? ReadLong(words, i) : ReadShort(words, i);
            else if (stopAtFirstArgument
                && (_arguments.Count > 0 || command is not CliCommand { HasTargetBeforeCommand: true }))
            {
                _arguments.AddRange(words.Skip(i));
                break;
            }
            else
                _arguments.Add(word);
        }
        return this;
    }

    private int ReadLong(IReadOnlyList<string> words, int i)
    {
        var word = words[i];
        var equals = word.IndexOf('=', StringComparison.Ordinal);
        var name = equals < 0 ? word : word[..equals];
        if (name == "--help")
            return RequestHelp(i);
        if (Globals is not null && IsGlobal(name))
        {
            Globals = Globals.With(name, equals < 0 ? ValueAfter(words, i, name) : word[(equals + 1)..]);
            return equals < 0 ? i + 1 : i;
        }
        var option = Find(name) ?? throw UnknownFlag(name);
        if (equals >= 0)
            return AddFlag(option, word[(equals + 1)..], i);
        return IsSwitch(option) || option.Arity.Equals(ArgumentArity.ZeroOrOne)
            ? AddFlag(option, "true", i)
            : AddFlag(option, ValueAfter(words, i, name), i + 1);
    }

    /// <summary>Reads combined short flags. Only the last one may take a value.</summary>
    private int ReadShort(IReadOnlyList<string> words, int i)
    {
        var word = words[i];
        for (var at = 1; at < word.Length; at++)
        {
            var name = "-" + word[at];
            var rest = word[(at + 1)..];
            if (Globals is not null && IsGlobal(name) && !LacksDash(word))
            {
                Globals = Globals.With(name, rest.Length == 0 ? ValueAfter(words, i, name) : rest.TrimStart('='));
                return rest.Length == 0 ? i + 1 : i;
            }
            if (Find(name) is not { } option)
                return name == "-h" ? RequestHelp(i) // the error omits the word's rest, a secret in -pPASSWORD
                    : throw UnknownFlag(at == 1 ? name : $"{name} in {word[..(at + 1)]}", name);
            if (rest.StartsWith('='))
                return AddFlag(option, rest[1..], i);
            if (!IsSwitch(option))
                return rest.Length > 0 ? AddFlag(option, rest, i) : AddFlag(option, ValueAfter(words, i, name), i + 1);
            AddFlag(option, "true", i);
        }
        return i;
    }

    /// <summary><c>-name</c> is a mistyped <c>--name</c>, and not the namespace <c>ame</c>.</summary>
    private bool LacksDash(string word)
    {
        var name = "-" + word.Split('=')[0];
        return Find(name) is not null || GlobalOptions.MayFollowCommand(name);
    }

    private bool IsGlobal(string name) => GlobalOptions.MayFollowCommand(name) && Find(name) is null;

    private int RequestHelp(int i)
    {
        HelpRequested = true;
        return i;
    }

    private int AddFlag(Option option, string value, int next)
    {
        if (IsSwitch(option) && !bool.TryParse(value, out _))
            throw CliException.Usage($"{option.Name}={value}: use true or false", $"in \"swarmnet {path}\"");
        if (value.Length > 0)
            _flags.Add($"{option.Name}={value}");
        else
            _flags.AddRange([option.Name, value]); // the parser takes "--name=" for a missing value
        return next;
    }

    private string ValueAfter(IReadOnlyList<string> words, int i, string name) => i + 1 < words.Count
        ? words[i + 1]
        : throw CliException.Usage($"the flag {name} needs a value", $"in \"swarmnet {path}\"", SeeHelp);

    private Option? Find(string name) =>
        command.Options.FirstOrDefault(option => option.Name == name || option.Aliases.Contains(name));

    private static bool IsSwitch(Option option) =>
        option.ValueType == typeof(bool) || option.ValueType == typeof(bool?);

    private string SeeHelp => $"See: swarmnet {path} --help";

    private CliException UnknownFlag(string shown, string? name = null)
    {
        var known = command.Options.SelectMany(option => option.Aliases.Append(option.Name))
            .Where(text => text.Length > 2);
        var hint = Suggestions.DidYouMean(name ?? shown, known);
        return CliException.Usage($"unknown flag: {shown}", $"in \"swarmnet {path}\"", hint ?? SeeHelp);
    }
}
