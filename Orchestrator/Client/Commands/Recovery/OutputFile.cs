namespace Orchestrator.Client.Commands.Recovery;

/// <summary>An owner-only file that gets its final name atomically, once it is complete and durable.</summary>
internal sealed class OutputFile : IDisposable
{
    private readonly string _path;
    private readonly bool _overwrite;
    private readonly FileStream _file;
    private bool _isPublished;

    private OutputFile(string path, bool overwrite)
    {
        _path = path;
        _overwrite = overwrite;
        _file = RestrictedFile.OpenWrite($"{path}.{Environment.ProcessId}.tmp", FileMode.CreateNew);
    }

    public Stream Stream => _file;

    /// <exception cref="CliException">the file exists and may not be replaced, or cannot be written</exception>
    public static OutputFile Create(string path, bool overwrite)
    {
        var full = Path.GetFullPath(path);
        if (File.Exists(full) && !overwrite)
            throw new CliException(
                ExitCode.Conflict, $"{path} exists", null, "Choose another name, or replace it with --force.");
        return FileErrors.OrThrow(() => new OutputFile(full, overwrite), e => CannotWrite(path, e));
    }

    /// <exception cref="CliException">the file cannot be written</exception>
    public void Publish()
    {
        FileErrors.OrThrow(() => DurableFile.Publish(_file, _path, _overwrite), e => CannotWrite(_path, e));
        _isPublished = true;
    }

    public void Dispose()
    {
        _file.Dispose();
        if (!_isPublished)
            File.Delete(_file.Name);
    }

    private static CliException CannotWrite(string path, Exception e) =>
        new(ExitCode.Failed, $"cannot write {path}: {e.Message}");
}
