namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Reads what the files name, and no more than anybody needs.</summary>
internal sealed class SourceFiles(ComposeInput input, ProblemList problems)
{
    public const int Largest = 1_000_000;
    public const int LargestTogether = 64_000_000;

    private const int Most = 500;

    private int _count;
    private long _bytes;

    /// <summary>The variables with which each Compose file was read.</summary>
    public Dictionary<ComposeFile, ProjectVariables> Variables { get; } = [];

    /// <summary>Without a separator at its end.</summary>
    public string FullPath(string path, string folder)
    {
        var full = path == "~" || path.StartsWith("~/", StringComparison.Ordinal)
            ? Path.Join(input.Home, path[1..])
            : path;
        return Path.TrimEndingDirectorySeparator(Path.GetFullPath(full, folder));
    }

    /// <param name="folder">where its relative paths start, when it can have some</param>
    public ComposeFile Describe(string path, string folder = "")
    {
        var near = Path.GetRelativePath(input.Folder, path);
        return new ComposeFile(path, near.StartsWith("..", StringComparison.Ordinal) ? path : near, folder);
    }

    /// <param name="named">where the file is asked for</param>
    /// <param name="most">bytes that it may have</param>
    /// <returns>null when there is no such file, or none that can be read, which is said</returns>
    public byte[]? Read(string path, ComposePlace named, bool isNeeded = true, int most = Largest)
    {
        if (++_count > Most)
            throw problems.Fatal(named, $"too many files to read: the limit is {Most}");
        try
        {
            var content = input.ReadFile(path);
            if (content is null && isNeeded)
                problems.Error(named, $"file {path} does not exist");
            _bytes += content?.Length ?? 0;
            if (_bytes > LargestTogether)
                throw problems.Fatal(named, $"the files exceed the total limit of {LargestTogether / 1_000_000} MB");
            if (content is null || content.Length <= most)
                return content;
            problems.Error(named, $"{path} is too large ({content.Length} bytes): the limit is {most} bytes");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            problems.Error(named, $"{path} cannot be read: {e.Message}");
        }
        return null;
    }

    /// <returns>null as <see cref="Read"/></returns>
    public string? ReadText(string path, ComposePlace named, bool isNeeded = true)
    {
        try
        {
            return Read(path, named, isNeeded) is { } content ? SavedText.Decode(content) : null;
        }
        catch (FormatException e)
        {
            problems.Error(new ComposePlace(Describe(path), 0), e.Message);
            return null;
        }
    }
}
