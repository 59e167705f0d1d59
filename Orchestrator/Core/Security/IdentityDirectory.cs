using System.Text;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Security;

/// <summary>The node's certificate, key and CA on disk. Directory renames replace all three, crash-safely.</summary>
/// <param name="dataDirectory">the daemon's own directory; exists already</param>
/// <param name="encryption">encrypts the key while autolock is on</param>
public sealed class IdentityDirectory(string dataDirectory, DiskEncryption? encryption = null)
{
    private const string CertificateFile = "node.crt";
    private const string KeyFile = "node.key";
    private const string CaFile = "ca.crt";

    private readonly DiskEncryption _encryption = encryption ?? DiskEncryption.None;
    private readonly string _current = Path.Combine(dataDirectory, "certificates");
    private readonly string _next = Path.Combine(dataDirectory, "certificates.new");
    private readonly string _previous = Path.Combine(dataDirectory, "certificates.old");

    /// <summary>The stored identity, or null when this host is not a node of a cluster.</summary>
    /// <exception cref="InvalidDataException">the stored identity is incomplete or damaged</exception>
    public NodeIdentity? Load()
    {
        FinishInterruptedSave();
        if (!Directory.Exists(_current))
            return null;
        try
        {
            return NodeIdentity.FromPem(Read(CertificateFile), Read(KeyFile), Read(CaFile));
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException(
                $"the identity of this node in {_current} is damaged: {e.Message}. Restore the directory from a "
                + "backup, or remove it and join the cluster again", e);
        }
    }

    /// <summary>Replaces the stored identity. Durable on return.</summary>
    public void Save(NodeIdentity identity) =>
        _encryption.Write(Encoding.ASCII.GetBytes(identity.KeyPem), key => Save(identity, key));

    private void Save(NodeIdentity identity, byte[] storedKey)
    {
        FinishInterruptedSave();
        Directory.CreateDirectory(_next, DurableFile.OwnerOnlyDirectory);
        Write(CertificateFile, identity.CertificatePem);
        DurableFile.Replace(Path.Combine(_next, KeyFile), storedKey);
        Write(CaFile, string.Join('\n', identity.RootPems));
        if (Directory.Exists(_current))
            Directory.Move(_current, _previous);
        Directory.Move(_next, _current);
        DurableFile.FlushDirectory(dataDirectory);
        DurableFile.DeleteDirectory(_previous);
    }

    public void Delete()
    {
        foreach (var directory in new[] { _next, _previous, _current })
            DurableFile.DeleteDirectory(directory);
        DurableFile.FlushDirectory(dataDirectory);
    }

    // A save renames current → previous, then next → current. Next is complete before the first of the two.
    private void FinishInterruptedSave()
    {
        if (!Directory.Exists(_current) && Directory.Exists(_previous))
            Directory.Move(Directory.Exists(_next) ? _next : _previous, _current);
        DurableFile.DeleteDirectory(_next);
        DurableFile.DeleteDirectory(_previous);
    }

    private string Read(string name)
    {
        var path = Path.Combine(_current, name);
        if (!File.Exists(path))
            throw new InvalidDataException($"{name} is missing");
        if (new FileInfo(path).Length > PemText.MaxLength)
            throw new InvalidDataException($"{name} is longer than {PemText.MaxLength} bytes");
        return name == KeyFile ? _encryption.ReadText(path) : File.ReadAllText(path);
    }

    private void Write(string name, string text) =>
        DurableFile.Replace(Path.Combine(_next, name), Encoding.ASCII.GetBytes(text));
}
