using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Compares the forms that a project path takes when its Compose file moves. Pure.</summary>
internal static class PathSpelling
{
    /// <summary>The path as a Compose file up to two folders deeper would have it.</summary>
    public static IEnumerable<string> WithLeadingDots(string path) =>
        ((string[])["./", "./../", "./../../"]).Select(prefix => prefix + TrimLeadingDots(path));

    /// <summary>Whether the recorded path still leads to its recorded folder: the Compose file has not moved.</summary>
    public static bool IsValidIn(string folder, RecordedPathDto recorded) =>
        StackPaths.Normalize(Path.Join(folder, recorded.Path)) == recorded.Source;

    /// <summary>Given that the path <paramref name="known"/> corresponds to <paramref name="counterpart"/>, finds the
    /// counterpart of a descendant or an ancestor.</summary>
    /// <returns>null if there is none</returns>
    public static string? Translate(string path, string known, string counterpart)
    {
        if (PathNames.RelativePath(outer: known, inner: path) is { } subpath)
        {
            var folder = counterpart == PathNames.ProjectRoot ? "." : counterpart;
            return subpath.Length == 0 ? counterpart : Path.Join(folder, subpath);
        }
        // An ancestor: if ./app/data/db is ./data/db, then ./app/data is ./data. The suffix is "db" in both.
        if (PathNames.RelativePath(outer: path, inner: known) is not { } suffix)
            return null;
        return PathNames.WithParents(counterpart)
            .FirstOrDefault(ancestor => PathNames.RelativePath(outer: ancestor, inner: counterpart) == suffix);
    }

    private static string TrimLeadingDots(string path) =>
        string.Join('/', path.Split('/').SkipWhile(part => part is "." or ".."));
}
