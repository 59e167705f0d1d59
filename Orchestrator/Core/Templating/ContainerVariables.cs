using System.Text;
using System.Text.Unicode;
using Orchestrator.Core.Model;
using Orchestrator.Core.Options;

namespace Orchestrator.Core.Templating;

/// <summary>A secret or config that becomes an environment variable.</summary>
/// <param name="Source">its kind and name, for messages</param>
/// <param name="IsSecret">false for a config without templates, which API users can read anyway</param>
public sealed record VariableSource(string Name, string Source, ReadOnlyMemory<byte> Data, bool IsSecret);

/// <summary>An invalid variable or argument. The message never contains a value.</summary>
public sealed class VariableException(string message) : Exception(message);

/// <summary>
/// The environment of one container: variables from configs and secrets, then <see cref="ContainerSpec.Env"/>. With
/// <see cref="ContainerOptions.ExpandsVariables"/>, <c>$(NAME)</c> is expanded by Kubernetes' rules.
/// </summary>
/// <remarks>Every method throws <see cref="VariableException"/> for a value that a process cannot receive.</remarks>
public sealed class ContainerVariables
{
    /// <summary>Linux limits each variable and argument to 128 KiB, including the terminator.</summary>
    public const int MaxBytes = (128 * 1024) - 1;

    /// <summary>The limit for all variables and arguments. Linux allows 2 MiB with the usual stack size.</summary>
    public const int MaxTotalBytes = 1024 * 1024;

    public const string SecretProgram = "the name of the program must not contain a secret, which errors would show";

    private readonly OrderedDictionary<string, Value> _values = new(StringComparer.Ordinal);
    private readonly HashSet<string> _fromSources = new(StringComparer.Ordinal);
    private readonly bool _expands;
    private int _total;

    /// <param name="env">the spec's variables, with templates expanded</param>
    public ContainerVariables(IEnumerable<VariableSource> sources, ImmutableArray<string> env, bool expands)
    {
        _expands = expands;
        foreach (var source in sources)
        {
            var subject = $"{source.Source} as variable {source.Name}";
            if (source.Data.Span.Contains((byte)0) || !Utf8.IsValid(source.Data.Span))
                throw new VariableException(
                    $"{subject}: it contains a NUL byte or is not UTF-8: convert it to UTF-8, or mount it as a file");
            Set(source.Name, new Value(Encoding.UTF8.GetString(source.Data.Span), source.IsSecret), subject);
            _fromSources.Add(source.Name);
        }
        foreach (var parts in env.Select(entry => entry.Split('=', 2)))
        {
            var subject = $"variable {parts[0]}";
            Set(parts[0], parts is [_, var text] ? Expand(text, subject) : default, subject);
            _fromSources.Remove(parts[0]);
        }
    }

    /// <summary>The container with its final variables and arguments, and a label that lists those to redact.</summary>
    /// <param name="probes">the command lines of its exec probes</param>
    public ContainerSpec ApplyTo(ContainerSpec container, IEnumerable<ImmutableArray<string>> probes)
    {
        var (command, args) = (Expand(container.Command, "the command"), Expand(container.Args, "the arguments"));
        RejectSecretProgram(container.Command is [""] ? args : command);
        var redacted = _values.Where(pair => pair.Value.IsSecret || _fromSources.Contains(pair.Key));
        var hidden = new HiddenValues
        {
            Variables = [.. redacted.Select(pair => pair.Key)],
            Command = SecretsIn(command),
            Args = SecretsIn(args),
            InProbes = probes.Select(ExpandProbe).ToList().Exists(probe => probe.Any(arg => arg.IsSecret)),
        }.ToLabel();
        return container with
        {
            Env = [.. _values.Select(pair => pair.Value.Text is { } text ? $"{pair.Key}={text}" : pair.Key)],
            Command = TextsOf(command),
            Args = TextsOf(args),
            Labels = hidden.Length > 0 ? container.Labels.SetItem(HiddenValues.Label, hidden) : container.Labels,
        };
    }

    public ImmutableArray<string> CommandOfProbe(ImmutableArray<string> argv) => TextsOf(ExpandProbe(argv));

    private ImmutableArray<Value> ExpandProbe(ImmutableArray<string> argv)
    {
        var expanded = Expand(argv, "a probe");
        RejectSecretProgram(expanded);
        return expanded;
    }

    private static void RejectSecretProgram(ImmutableArray<Value> argv)
    {
        if (argv is [{ IsSecret: true }, ..])
            throw new VariableException(SecretProgram);
    }

    private static ImmutableArray<string> TextsOf(ImmutableArray<Value> argv) => [.. argv.Select(arg => arg.Text!)];

    private static ImmutableArray<int> SecretsIn(ImmutableArray<Value> argv) =>
        [.. Enumerable.Range(0, argv.Length).Where(index => argv[index].IsSecret)];

    private void Set(string name, Value value, string subject)
    {
        CheckSize($"{name}={value.Text}", subject);
        _values[name] = value;
    }

    private ImmutableArray<Value> Expand(ImmutableArray<string> argv, string subject) =>
    [
        .. argv.Select(arg =>
        {
            var value = Expand(arg, subject);
            CheckSize(value.Text!, subject);
            return value;
        }),
    ];

    private Value Expand(string text, string subject)
    {
        if (!_expands || !text.Contains('$', StringComparison.Ordinal))
            return new Value(text, IsSecret: false);
        var (result, isSecret, lastEnd) = (new StringBuilder(), false, text.LastIndexOf(')'));
        for (var i = 0; i < text.Length; i++)
        {
            if (text.AsSpan(i).StartsWith("$(") && i < lastEnd)
            {
                var end = text.IndexOf(')', i);
                var value = _values.GetValueOrDefault(text[(i + 2)..end]);
                result.Append(value.Text ?? text[i..(end + 1)]); // an unknown name stays as written
                (isSecret, i) = (isSecret || value.IsSecret, end);
            }
            else
            {
                result.Append(text[i]);
                i += text.AsSpan(i).StartsWith("$$") ? 1 : 0; // $$ is an escaped $
            }
            if (result.Length > MaxBytes)
                throw TooLarge(subject);
        }
        return new Value(result.ToString(), isSecret);
    }

    private void CheckSize(string text, string subject)
    {
        var bytes = Encoding.UTF8.GetByteCount(text);
        if (bytes > MaxBytes)
            throw TooLarge(subject);
        if ((_total += bytes) > MaxTotalBytes)
            throw new VariableException(
                $"{subject}: the variables and arguments together exceed 1 MiB: pass large values as files");
    }

    private static VariableException TooLarge(string subject) =>
        new($"{subject}: a variable or argument must be smaller than 128 KiB: pass the value as a file");

    /// <param name="Text">null for a name without a value, which removes the image's variable</param>
    private readonly record struct Value(string? Text, bool IsSecret);
}
