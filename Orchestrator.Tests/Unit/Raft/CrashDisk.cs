using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Unit.Raft;

/// <summary>Simulates power loss: flushed data survives, along with a random part of the unflushed data.</summary>
/// <remarks>The log reads from a real directory. A crash writes the surviving data to another directory.</remarks>
internal sealed class CrashDisk : ILogDisk
{
    private readonly string _directory;
    private readonly Random _random;
    private int _lastOperation;
    private readonly Lock _gate = new();
    private readonly PosixDisk _disk = new();
    private readonly Dictionary<string, CrashFile> _live;
    private readonly Dictionary<string, CrashFile> _kept;
    private readonly List<KeyValuePair<string, CrashFile?>> _unflushedNames = [];
    private int _operations;

    /// <param name="lastOperation">The number of operations that succeed. All later ones fail.</param>
    public CrashDisk(string directory, Random chance, int lastOperation)
    {
        _directory = directory;
        _random = chance;
        _lastOperation = lastOperation;
        _live = Existing(directory);
        _kept = new Dictionary<string, CrashFile>(_live);
    }

    public DiskFile Create(string path) => Step(path, () =>
    {
        var file = _disk.Create(path);
        Name(path, new CrashFile());
        return file;
    });

    public DiskFile Open(string path) => _disk.Open(path);

    public void Write(DiskFile file, long offset, ReadOnlySpan<byte> bytes)
    {
        var copy = bytes.ToArray();
        Step(file.Path, () => Put(copy), () => Put(copy[..(_random.Next(copy.Length + 1))]));

        bool Put(byte[] part)
        {
            _disk.Write(file, offset, part);
            _live[file.Path].Write(offset, part);
            return true;
        }
    }

    public void SetLength(DiskFile file, long length) => Step(file.Path, () =>
    {
        _disk.SetLength(file, length);
        _live[file.Path].SetLength(length);
        return true;
    });

    public void Flush(DiskFile file) => Step(file.Path, () =>
    {
        _disk.Flush(file);
        _live[file.Path].Flush();
        return true;
    }, () =>
    {
        if (_random.Next(2) == 0)
            _live[file.Path].FailFlush();
        return true;
    });

    public void FlushDirectory(string path) => Step(path, () =>
    {
        if (path == _directory)
            foreach (var (name, file) in _unflushedNames)
                Set(_kept, name, file);
        if (path == _directory)
            _unflushedNames.Clear();
        return true;
    });

    public void Rename(string from, string to) => Step(from, () =>
    {
        _disk.Rename(from, to);
        Name(to, _live[from]);
        Name(from, null);
        return true;
    });

    public void Delete(string path) => Step(path, () =>
    {
        _disk.Delete(path);
        Name(path, null);
        return true;
    });

    /// <summary>Simulates a process restart without power loss: unflushed writes survive too.</summary>
    public void Restart(int lastOperation)
    {
        _operations = 0;
        _lastOperation = lastOperation;
    }

    /// <summary>Makes all further operations fail.</summary>
    public void Fail()
    {
        lock (_gate)
            _lastOperation = Math.Min(_lastOperation, _operations);
    }

    /// <summary>Simulates power loss and writes the surviving files to another directory.</summary>
    /// <param name="survives">By file name, whether an unflushed directory change is kept. Null: random.</param>
    public void Crash(string target, Func<string, bool>? survives = null)
    {
        Directory.CreateDirectory(target);
        foreach (var (name, file) in _unflushedNames)
            if (survives?.Invoke(Path.GetFileName(name)) ?? _random.Next(2) == 0)
                Set(_kept, name, file);
        foreach (var (path, file) in _kept)
            File.WriteAllBytes(Path.Combine(target, Path.GetFileName(path)), file.Survivor(_random));
    }

    /// <param name="partialWork">The partial effect of the first failing operation.</param>
    private T Step<T>(string path, Func<T> work, Func<T>? partialWork = null)
    {
        lock (_gate)
        {
            if (_operations++ < _lastOperation)
                return work();
            if (_operations == _lastOperation + 1 && partialWork is not null)
                partialWork();
            throw new LogException(LogFailure.InputOutput, $"the disk is gone: {path}");
        }
    }

    private void Name(string path, CrashFile? file)
    {
        Set(_live, path, file);
        _unflushedNames.Add(new(path, file));
    }

    private static void Set(Dictionary<string, CrashFile> names, string path, CrashFile? file)
    {
        if (file is null)
            names.Remove(path);
        else
            names[path] = file;
    }

    private static Dictionary<string, CrashFile> Existing(string directory) => !Directory.Exists(directory) ? [] :
        Directory.GetFiles(directory).ToDictionary(path => path, path => new CrashFile(File.ReadAllBytes(path)));
}
