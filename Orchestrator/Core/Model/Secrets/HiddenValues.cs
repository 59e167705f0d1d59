using System.Globalization;

namespace Orchestrator.Core.Model;

/// <summary>A container label that marks settings with secrets, so that the API can redact engine responses.</summary>
public sealed record HiddenValues
{
    public const string Label = "swarmnet.hidden";

    public const string Placeholder = "<hidden>";

    private const string VariableTag = "env:", CommandTag = "command:", ArgumentTag = "args:", ProbeTag = "probes";

    public ImmutableArray<string> Variables { get; init; } = [];

    /// <summary>Indexes into <see cref="ContainerSpec.Command"/>.</summary>
    public ImmutableArray<int> Command { get; init; } = [];

    /// <summary>Indexes into <see cref="ContainerSpec.Args"/>.</summary>
    public ImmutableArray<int> Args { get; init; } = [];

    /// <summary>A probe's arguments contain a secret, so the arguments of every exec are redacted.</summary>
    public bool InProbes { get; init; }

    public static HiddenValues Parse(string label)
    {
        var tokens = label.Split(' ');
        return new HiddenValues
        {
            Variables = [.. Values(VariableTag).Select(name => Uri.UnescapeDataString(name))],
            Command = Indexes(CommandTag),
            Args = Indexes(ArgumentTag),
            InProbes = tokens.Contains(ProbeTag),
        };

        IEnumerable<string> Values(string tag) =>
            tokens.Where(token => token.StartsWith(tag, StringComparison.Ordinal)).Select(token => token[tag.Length..]);

        ImmutableArray<int> Indexes(string tag) =>
        [
            .. Values(tag).Select(text => int.TryParse(text, CultureInfo.InvariantCulture, out var index) ? index : -1)
                .Where(index => index >= 0),
        ];
    }

    /// <returns>empty if there is nothing to redact</returns>
    public string ToLabel() => string.Join(' ', Variables.Select(name => VariableTag + Uri.EscapeDataString(name))
        .Concat(Command.Select(index => $"{CommandTag}{index}"))
        .Concat(Args.Select(index => $"{ArgumentTag}{index}"))
        .Concat(InProbes ? [ProbeTag] : []));
}
