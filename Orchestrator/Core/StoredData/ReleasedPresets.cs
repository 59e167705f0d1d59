using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Options;

namespace Orchestrator.Core.StoredData;

/// <summary>Recognizes a dump preset by its commands. Version 0.6 stored only those, and a program may send them
/// without the name. Pure.</summary>
public static class ReleasedPresets
{
    /// <returns>null unless a preset of this or an earlier release has exactly these commands</returns>
    public static string? NameOf(IReadOnlyList<string>? command, IReadOnlyList<string>? restoreCommand)
    {
        if (command is not [_, ..] || restoreCommand is not [_, ..])
            return null;
        return DumpPreset.NameOf(command, restoreCommand) ?? DigestOf(command, restoreCommand) switch
        {
            "4e9ab71eb8a3da5fe5482d904d441e59c0806843ab416bbdc13e0f194fc29517" => "postgres", // 0.6
            "ce44c6e161a2c2a310f5172751b09596713ed7528a8b28a4073bc370b8d6fe11" => "mariadb", // 0.6
            "223198647e4a0191a0ac2b61bcb9f52eb3e31a8b6c35782b7208b7cd0ab9093c" => "mongodb", // 0.6
            _ => null,
        };
    }

    private static string DigestOf(IReadOnlyList<string> command, IReadOnlyList<string> restoreCommand) =>
        Convert.ToHexStringLower(SHA256.HashData(
            Encoding.UTF8.GetBytes(string.Join('\0', command) + "\0\0" + string.Join('\0', restoreCommand))));
}
