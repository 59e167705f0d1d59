namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Reads Compose files and the files they refer to, with limits on their number and size.</summary>
internal sealed class SourceFiles(ComposeInput input, ProblemList problems)
{
    public const int MaxBytes = 1_000_000;
    public const int MaxCombinedBytes = 64_000_000;

    private const int MaxFiles = 500;

    private int _count;
    private long _bytes;

    /// <summary>The variables with which each Compose file was read.</summary>
    public Dictionary<ComposeFile, ProjectVariables> Variables { get; } = [];

    public string FullPath(string path, string folder)
    {
        var full = path == "~" || path.StartsWith("~/", StringComparison.Ordinal)
            ? Path.Join(input.Home, path[1..])
            : path;
        return Path.TrimEndingDirectorySeparator(Path.GetFullPath(full, folder));
    }

    /// <param name="folder">the base of the file's relative paths, if it can have any</param>
    public ComposeFile Describe(string path, string folder = "")
    {
        var relative = Path.GetRelativePath(input.Folder, path);
        return new ComposeFile(path, relative.StartsWith("..", StringComparison.Ordinal) ? path : relative, folder);
    }

    /// <param name="origin">the location that refers to the file</param>
    /// <returns>null if the file is missing, unreadable or too large; an error unless missing and optional</returns>
    public byte[]? Read(string path, SourceLocation origin, bool isRequired = true, int maxBytes = MaxBytes)
    {
        if (++_count > MaxFiles)
            throw problems.Fatal(origin, $"too many files to read: the limit is {MaxFiles}");
        try
        {
            var content = input.ReadFile(path);
            if (content is null && isRequired)
                problems.Error(origin, $"file {path} does not exist");
            _bytes += content?.Length ?? 0;
            if (_bytes > MaxCombinedBytes)
                throw problems.Fatal(origin, $"the files exceed the total limit of {MaxCombinedBytes / 1_000_000} MB");
            if (content is null || content.Length <= maxBytes)
                return content;
            problems.Error(origin, $"{path} is too large ({content.Length} bytes): the limit is {maxBytes} bytes");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            problems.Error(origin, $"{path} cannot be read: {e.Message}");
        }
        return null;
    }

    /// <returns>null as for <see cref="Read"/>, or if the text cannot be decoded</returns>
    public string? ReadText(string path, SourceLocation origin, bool isRequired = true)
    {
        try
        {
            return Read(path, origin, isRequired) is { } content ? TextFile.Decode(content) : null;
        }
        catch (FormatException e)
        {
            problems.Error(new SourceLocation(Describe(path), 0), e.Message);
            return null;
        }
    }
}
