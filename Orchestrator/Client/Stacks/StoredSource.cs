using System.Text.RegularExpressions;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks;

/// <summary>Writes the files as a revision stores them: before interpolation, and without the content of secrets.
/// </summary>
internal static partial class StoredSource
{
    public static StackSourceDto Of(YamlMap merged, string folder, IEnumerable<string> files) => Of(files, hides =>
        YamlWriter.Write(new FullPaths(folder).Rewrite((YamlMap)Rewrite(merged, "", hides)), escapeDollars: false));

    /// <param name="write">its argument selects the text without values</param>
    public static StackSourceDto Of(IEnumerable<string> files, Func<bool, string> write) =>
        write(false) is { Length: <= StackSourceDto.MaxLength } text
        && write(true) is { Length: <= StackSourceDto.MaxLength } redacted
            ? new() { Files = [.. files.Distinct()], Text = text, Redacted = redacted }
            : new() { Files = [.. files.Distinct()] };

    public static YamlValue Rewrite(YamlValue value, string path, bool hides) => value switch
    {
        YamlList when hides && Values().IsMatch($"{path}.") && ShortForms.Pairs(value) is { } pairs =>
            Rewrite(pairs, path, hides),
        YamlList list => new YamlList([.. list.Items.Select(item => Rewrite(item, path, hides))], list.Location),
        YamlMap map => new YamlMap(
            [
                .. from entry in map.Entries
                   let child = FileMerge.ChildPath(path, entry.Key)
                   where !Omitted().IsMatch(child) && !(hides && child == "configs.*.content")
                   select entry with { Value = Rewrite(entry.Value, child, hides) },
            ],
            map.Location),
        YamlText { IsNull: false } text when hides && (Values().IsMatch(path) || IsPrivateToBuild(path, text))
            && !Reference().IsMatch(text.Written ?? "") => text with { Text = "<hidden>" },
        YamlText { Written: { } written } text => text with { Text = written },
        _ => value,
    };

    /// <summary>A URL with a login, the options of a cache, or an inline Dockerfile. No spec shows them.</summary>
    private static bool IsPrivateToBuild(string path, YamlText value) =>
        path.StartsWith("services.*.build", StringComparison.Ordinal) && value.Text.AsSpan().ContainsAny("@=\n");

    /// <summary>Other tools' extensions have no effect, and hold the anchors of secrets and variables. A file without a
    /// secret's content is refused, whereas a placeholder would be deployed.</summary>
    [GeneratedRegex(@"^(secrets\.\*\.content$|(\w+\.\*\.)?x-(?!swarmnet)|(?s:.*)/last-applied-configuration$)")]
    private static partial Regex Omitted();

    /// <summary>The values of variables, build arguments and driver options.</summary>
    [GeneratedRegex(@"^\w+\.\*\.(.+\.)?(environment|build\.args|driver_opts|logging\.options)\."
        + @"|\.env\.value$|\.mountOptions$|\.volumeAttributes\.")]
    private static partial Regex Values();

    [GeneratedRegex(@"^\$\{\w+\}\z")]
    private static partial Regex Reference();
}
