namespace Orchestrator.NodeAgent.Discovery;

/// <summary>A text file of addresses and ranges, with comments after <c>#</c>.</summary>
internal sealed class FileSource(string path) : IDiscoverySource
{
    private static readonly char[] Separators = [',', ' ', '\t', '\r'];

    public Task<DiscoveredAddresses> ListAsync(CancellationToken ct) =>
        Task.FromResult(Parse(SettingFile.Read(path, "the file")));

    public static DiscoveredAddresses Parse(string text)
    {
        var addresses = new List<string>();
        var ignored = "";
        foreach (var (index, line) in text.Split('\n').Index())
            foreach (var entry in line.Split('#')[0].Split(Separators, StringSplitOptions.RemoveEmptyEntries))
                try
                {
                    var expanded = AddressList.Expand(entry, Defaults.ClusterPort);
                    if (addresses.Count + expanded.Length > AddressList.MaxAddresses)
                        return Result($"line {index + 1} and the following: {AddressList.TooMany().Message}");
                    addresses.AddRange(expanded);
                }
                catch (FormatException e)
                {
                    ignored = ignored.Length > 0 ? ignored : $"line {index + 1}: {e.Message}";
                }
        return Result(ignored);

        DiscoveredAddresses Result(string skipped) => new([.. addresses.Distinct(StringComparer.Ordinal)], skipped);
    }
}
