using System.Text.Json;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>Builds input for <c>nft</c>, and parses the output of <c>nft -j list</c>.</summary>
internal static class Nftables
{
    /// <summary>Deleting a missing table would abort the transaction, so the script adds the table first.</summary>
    internal static string DeleteTable(string table) => $"add table {table}\ndelete table {table}\n";

    /// <summary>The listed objects. Each is named after its kind, such as <c>chain</c> or <c>set</c>.</summary>
    internal static IEnumerable<JsonProperty> ObjectsIn(string listing) =>
        JsonElement.Parse(listing).GetProperty("nftables").EnumerateArray().SelectMany(item => item.EnumerateObject());

    /// <summary>The elements of the listed sets and maps.</summary>
    internal static IEnumerable<JsonElement> ElementsIn(string listing) => ObjectsIn(listing)
        .Where(listed => listed.Value.TryGetProperty("elem", out _))
        .SelectMany(listed => listed.Value.GetProperty("elem").EnumerateArray());
}
