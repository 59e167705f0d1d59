using Orchestrator.Client.Kubernetes.Schema;

namespace Orchestrator.Client.Kubernetes.Translation;

internal sealed record ProjectedFile(KeyFile File, uint Mode);

/// <summary>The files of a volume of the types configMap, secret, downwardAPI and projected.</summary>
internal sealed class ProjectedFiles(Field volume, Workload workload, ObjectSet set, KeyFiles files)
{
    private const uint DefaultMode = 0b110_100_100;
    private const uint MaxMode = 0b111_111_111;

    private readonly SortedDictionary<string, ProjectedFile> _files = new(StringComparer.Ordinal);

    /// <returns>the files by relative path; null for a volume of another type</returns>
    public static IReadOnlyDictionary<string, ProjectedFile>? Of(
        Field volume, Workload workload, ObjectSet set, KeyFiles files)
    {
        string[] types = ["projected", "configMap", "secret", "downwardAPI"];
        if (Array.Find(types, type => volume[type].Exists) is not { } found)
            return null;
        var result = new ProjectedFiles(volume, workload, set, files);
        var mode = ModeOf(volume[found]["defaultMode"], DefaultMode);
        foreach (var source in found == "projected" ? volume[found]["sources"].Items : [volume])
        {
            result.AddKeys(KeyFiles.ConfigMap, source["configMap"], "name", mode);
            result.AddKeys(KeyFiles.Secret, source["secret"], found == "secret" ? "secretName" : "name", mode);
            result.AddDownward(source["downwardAPI"], mode);
        }
        return result._files;
    }

    private static uint ModeOf(Field mode, uint fallback)
    {
        if (mode.Number > MaxMode)
            mode.Error($"{mode.Text} is not a file mode: write it in octal with a leading zero, as in 0644");
        return (uint)(mode.Number ?? fallback);
    }

    private void AddKeys(string kind, Field source, string nameField, uint mode)
    {
        if (!source.Exists)
            return;
        var (name, isOptional, items) = (source[nameField], source["optional"].IsTrue, source["items"].Items);
        if (items.Length == 0)
            foreach (var (key, file) in files.AllKeys(kind, name, isOptional))
                _files[key] = new ProjectedFile(file, mode);
        foreach (var item in items)
            Add(item, files.Resolve(kind, name, item["key"], isOptional), mode);
    }

    private void AddDownward(Field source, uint mode)
    {
        foreach (var item in source["items"].Items)
            Add(item, DownwardValues.Of(item, workload, null, set.Namespace) is { } text
                ? files.AddTemplate(workload, $"{volume["name"].Text}/{item["path"].Text}", text, item)
                : null, mode);
    }

    private void Add(Field item, KeyFile? file, uint defaultMode)
    {
        var (path, mode) = (RelativePath.Of(item["path"]), ModeOf(item["mode"], defaultMode));
        if (path.Length == 0)
            item["path"].Error("expected the name of a file");
        else if (file is not null)
            _files[path] = new ProjectedFile(file, mode);
    }
}

internal static class RelativePath
{
    /// <returns>the normalized path; empty for the volume's root</returns>
    public static string Of(Field field)
    {
        var parts = (field.Text ?? "").Split('/', StringSplitOptions.RemoveEmptyEntries).Where(part => part != ".");
        if (field.Text is ['/', ..] || parts.Contains(".."))
            field.Error("expected a relative path without \"..\"");
        return string.Join('/', parts);
    }

    /// <returns>the rest of the path after the directory; null if the path is not in or at the directory</returns>
    public static string? Below(string path, string directory) =>
        $"{path}/".StartsWith($"{directory}/", StringComparison.Ordinal)
            ? path[directory.Length..].TrimStart('/')
            : null;
}
