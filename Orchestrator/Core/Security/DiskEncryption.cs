using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Security;

/// <summary>Implements autolock on one host. A disk key encrypts the files that hold keys and credentials. The key file
/// holds a state byte, the disk key encrypted with the unlock key, and a SHA-256 hash of both. Without autolock, there
/// is no key file and nothing is encrypted.</summary>
/// <remarks>Enabling, disabling and rotating each commit by replacing the key file atomically. The protected files can
/// be read encrypted or unencrypted, so they are converted afterwards, or at the next start.</remarks>
/// <param name="files">paths of the protected files, which need not exist</param>
public sealed class DiskEncryption(string keyFile, ImmutableArray<string> files)
{
    private readonly Lock _lock = new();
    private volatile byte[]? _diskKey; // null while autolock is off or the host is locked
    private volatile string _unlockKey = ""; // writes are encrypted unless this is empty
    private volatile State _state = State.Off;
    private bool _isConverted = true; // false until the protected files match the state

    private enum State : byte
    {
        Off = 0,

        /// <summary>On, but the Raft log still uses a key that was once stored unencrypted.</summary>
        Enabling = 1,
        On = 2,

        /// <summary>The key file holds the disk key unencrypted, until no file needs it.</summary>
        Disabling = 3,
    }

    /// <summary>For code that runs without a data directory of a daemon.</summary>
    public static DiskEncryption None => new("", []);

    public bool IsLocked => _state != State.Off && _diskKey is null;

    /// <summary>Whether the Raft log's key must be replaced, because the disk may hold an unencrypted copy.</summary>
    public bool NeedsNewLogKey => _state == State.Enabling;

    /// <summary>Whether <see cref="ApplyKey"/> has nothing to do for that key.</summary>
    public bool HasApplied(string unlockKey)
    {
        lock (_lock)
            return _unlockKey == unlockKey && _isConverted;
    }

    /// <summary>Reads the key file at the daemon's start, and completes an interrupted disabling.</summary>
    /// <exception cref="InvalidDataException">the key file is damaged</exception>
    public void Load()
    {
        lock (_lock)
        {
            if (_state != State.Off || !File.Exists(keyFile))
                return;
            (_state, var key) = ReadKeyFile();
            if (_state != State.Disabling)
                return;
            (_diskKey, _isConverted) = (key, false);
            Convert();
        }
    }

    /// <summary>Unlocks the host, and encrypts the files that an interrupted enabling left unencrypted.</summary>
    /// <returns>false if the key is wrong</returns>
    /// <exception cref="InvalidDataException">the key file is damaged</exception>
    public bool TryUnlock(byte[] unlockKey)
    {
        lock (_lock)
        {
            if (EncryptedBytes.Open(unlockKey, ReadKeyFile().Key) is not { } diskKey)
                return false;
            (_diskKey, _unlockKey, _isConverted) = (diskKey, UnlockKeys.Format(unlockKey), false);
            // After a failure the files stay unconverted, so the next ApplyKey retries and reports the error.
            FileErrors.Try(Convert);
            return true;
        }
    }

    /// <summary>Enables, rotates or disables. Repeat the call after an <see cref="IOException"/>.</summary>
    /// <param name="unlockKey">returns the key, or empty to disable; called under the lock, so that of two concurrent
    /// callers the later one applies the newer key</param>
    public void ApplyKey(Func<string> unlockKey)
    {
        lock (_lock)
        {
            Invariant.Require(!IsLocked, "a locked host changes no key");
            var desired = unlockKey();
            if (desired != _unlockKey)
            {
                if (_state == State.Disabling)
                    Convert();
                var diskKey = _diskKey ?? RandomNumberGenerator.GetBytes(AtRestCipher.KeySize);
                var stateWithKey = _state == State.Off ? State.Enabling : _state;
                Save(desired.Length == 0 ? State.Disabling : stateWithKey, diskKey, desired);
                _isConverted = false;
            }
            Convert();
        }
    }

    /// <summary>Records that the Raft log's key was replaced since autolock was enabled.</summary>
    public void RecordNewLogKey()
    {
        lock (_lock)
            if (_state == State.Enabling)
                Save(State.On, _diskKey!, _unlockKey);
    }

    /// <summary>Turns autolock off on a host that is not a manager. A locked host loses the encrypted files.</summary>
    public void Remove()
    {
        lock (_lock)
        {
            if (!IsLocked)
            {
                ApplyKey(static () => "");
                return;
            }
            foreach (var path in files)
                DurableFile.Remove(path);
            DurableFile.Remove(keyFile);
            _state = State.Off;
        }
    }

    /// <summary>Encrypts if autolock is on, and calls <paramref name="store"/>. No conversion runs meanwhile.</summary>
    public void Write(byte[] plaintext, Action<byte[]> store)
    {
        lock (_lock)
        {
            Invariant.Require(!IsLocked, "a locked host writes no secrets");
            store(_unlockKey.Length > 0 ? EncryptedBytes.Encrypt(_diskKey!, plaintext) : plaintext);
        }
    }

    public void WriteFile(string path, byte[] plaintext) =>
        Write(plaintext, stored => DurableFile.Replace(path, stored));

    /// <param name="read">reads the file; called under the lock, because disabling discards the disk key</param>
    /// <exception cref="InvalidDataException">the file cannot be decrypted</exception>
    public byte[] Read(string path, Func<string, byte[]> read)
    {
        lock (_lock)
        {
            var stored = read(path);
            return Decrypt(stored) ?? throw new InvalidDataException(
                $"{path} is encrypted by autolock, and is damaged or does not belong to the key file {keyFile}");
        }
    }

    /// <inheritdoc cref="Read"/>
    public byte[] ReadFile(string path) => Read(path, File.ReadAllBytes);

    /// <inheritdoc cref="Read"/>
    public string ReadText(string path) => Encoding.UTF8.GetString(ReadFile(path));

    private byte[]? Decrypt(byte[] stored)
    {
        if (!EncryptedBytes.IsEncrypted(stored))
            return stored;
        return _diskKey is { } key ? EncryptedBytes.Open(key, stored) : null;
    }

    /// <summary>Encrypts the protected files, or decrypts them and completes the disabling.</summary>
    private void Convert()
    {
        if (_isConverted)
            return;
        var encrypts = _state != State.Disabling;
        foreach (var path in files)
        {
            DurableFile.Remove(path + ".tmp");
            if (!File.Exists(path))
                continue;
            var stored = File.ReadAllBytes(path);
            // A damaged file is left for its reader to report.
            if (EncryptedBytes.IsEncrypted(stored) != encrypts && Decrypt(stored) is { } plaintext)
                WriteFile(path, plaintext);
        }
        if (!encrypts)
        {
            DurableFile.Remove(keyFile);
            (_state, _diskKey) = (State.Off, null);
        }
        _isConverted = true;
    }

    private void Save(State state, byte[] diskKey, string unlockKey)
    {
        var key = state == State.Disabling ? diskKey : EncryptedBytes.Encrypt(UnlockKeys.Parse(unlockKey)!, diskKey);
        byte[] content = [(byte)state, .. key];
        DurableFile.Replace(keyFile, [.. content, .. SHA256.HashData(content)]);
        (_diskKey, _unlockKey, _state) = (diskKey, unlockKey, state);
    }

    private (State State, byte[] Key) ReadKeyFile()
    {
        const int hashSize = SHA256.HashSizeInBytes;
        var bytes = File.ReadAllBytes(keyFile);
        return bytes.Length > hashSize + 1 && (State)bytes[0] is State.Enabling or State.On or State.Disabling
            && bytes.AsSpan(^hashSize).SequenceEqual(SHA256.HashData(bytes.AsSpan(..^hashSize)))
                ? ((State)bytes[0], bytes[1..^hashSize])
                : throw new InvalidDataException($"the autolock key file {keyFile} is damaged, and this manager's data "
                    + "cannot be read without it. Move the data directory away, then join the cluster again or "
                    + "restore a backup");
    }
}
