using Orchestrator.Client.Stacks.Planning;

namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Makes the paths in a merged Compose file absolute if they came from a file in another folder.</summary>
/// <param name="folder">paths relative to this folder stay relative; empty to make all paths absolute</param>
internal sealed class FullPaths(string folder)
{
    private const string Mounts = "services.*.volumes";

    private static readonly string[] Paths =
    [
        "services.*.env_file", "services.*.env_file.path", "services.*.label_file", "services.*.label_file.path",
        $"{Mounts}.source", "secrets.*.file", "configs.*.file",
        $"volumes.*.{BackupSection.Key}.{BackupSection.CertificatesKey}",
    ];

    public YamlMap Rewrite(YamlMap map, string path = "") => new(
        [
            .. map.Entries.Select(
                entry => entry with { Value = Rewrite(entry.Value, FileMerge.ChildPath(path, entry.Key)) }),
        ],
        map.Location) { Tag = map.Tag };

    private YamlValue Rewrite(YamlValue value, string path) => value switch
    {
        YamlText text when path == Mounts => Mount(text),
        YamlText text when path is "services.*.build" or "services.*.build.context" =>
            ServiceBuild.IsRemote(text.Text) ? text : text with { Text = Absolute(text.Text, text) },
        YamlText text when path == "services.*.security_opt" && SecurityOptions.ProfilePath(text.Text) is { } file =>
            text with { Text = text.Text[..^file.Length] + Absolute(file, text) },
        YamlText text when Paths.Contains(path) => text with { Text = Absolute(text.Text, text) },
        YamlList list => new YamlList([.. list.Items.Select(item => Rewrite(item, path))], list.Location)
        {
            Tag = list.Tag,
        },
        // Only a bind mount's source is a path. Other sources are volume names.
        YamlMap map when path != Mounts || map.Find("type") is YamlText { Text: "bind" } => Rewrite(map, path),
        _ => value,
    };

    private YamlText Mount(YamlText text) => ShortMount.Of(text.Text).Source is ['.', ..] source
        ? text with { Text = Absolute(source, text) + text.Text[source.Length..] }
        : text;

    /// <summary>A path that starts with an uninterpolated variable is kept, since it may be absolute.</summary>
    private string Absolute(string path, YamlValue from) =>
        path is [] or ['/' or '~' or '$', ..] || from.Location.Source.Folder == folder
            ? path
            : Path.GetFullPath(path, from.Location.Source.Folder);
}
