using System.Text;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>Each node's ssh destination, in one local file per node ID. They stay local because aliases are personal,
/// and a user who can label a node must not be able to redirect an administrator's ssh and sudo password.</summary>
internal sealed class MachineRecords(CliContext context)
{
    private readonly PrivateFolder? _folder =
        ContextStore.ConfigPath(context, "machines") is { } path ? context.OpenFolder(path) : null;

    public SshAddress? Find(string nodeId) => Access(nodeId, folder =>
        folder.Read(nodeId) is { } bytes ? SshAddress.ParseDestination(TextFile.Decode(bytes).Trim()) : null);

    public void Save(string nodeId, SshAddress address) => Access(nodeId, folder =>
    {
        var content = Encoding.UTF8.GetBytes($"{address.Destination}\n");
        if (folder.Read(nodeId)?.SequenceEqual(content) != true)
            folder.Write(nodeId, content);
        return null;
    });

    public void Remove(string nodeId) => Access(nodeId, folder =>
    {
        if (folder.Read(nodeId) is not null)
            folder.Remove(nodeId);
        return null;
    });

    private SshAddress? Access(string nodeId, Func<PrivateFolder, SshAddress?> access)
    {
        if (_folder is null || nodeId.Length == 0 || !nodeId.All(char.IsAsciiLetterOrDigit))
            return null;
        try
        {
            return access(_folder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new CliException(ExitCode.Failed, $"cannot use {_folder.PathOf(nodeId)}: {e.Message}");
        }
    }
}
