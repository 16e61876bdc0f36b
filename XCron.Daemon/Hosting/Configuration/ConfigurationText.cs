using System.Text;
using XCron.Daemon.Cli.Commands;
using XCron.Daemon.Platform;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>The settings as text for people: the help, and the configuration file with all defaults.</summary>
internal static class ConfigurationText
{
    private const int Columns = 118;
    private const string Reloads = "A change in the file applies within 10 s without a restart";

    public static string Help(string program)
    {
        var commands = CommandTree.Root.Subcommands.Where(static command => !command.Hidden)
            .Select(static command => $"  {command.Name,-12} {command.Description}");
        return
            $"""
             xcron {DaemonVersion.Number}: a distributed, durable task scheduler

             {program} COMMAND ... controls a running cluster. "{program} help COMMAND" explains a command.

             {string.Join('\n', commands)}

             Without a command, it starts a server:

             {program} [--conf FILE] [--KEY VALUE | --KEY=VALUE]...

               --conf FILE, -conf FILE  use this configuration file (default: XCRON_CONF, or ./xcron.toml if it exists)
               --check-conf             check the configuration as a start would, and start nothing
               --check-live             ask the running node for /livez, and exit with 0 or 1
               --check-ready            the same for /readyz
               --default-conf           print a configuration file with every key and its default
               --hash-key               read an API key from standard input, or create one, and print its hash
               --version                print the version
               --help, -h               print this help

             For your tests:

             {program} test-server [--KEY VALUE]...

               Starts a node on free ports, and prints its URL when it is ready. It reads no xcron.toml and no XCRON_
               variables. Its data is deleted when it stops.

             {program} help settings   lists every KEY, such as --http_port 8000
             {program} help recover    explains how to repair the data of a node that cannot start

             """.ReplaceLineEndings("\n");
    }

    public static string RecoverHelp(string program) =>
        $"""
         {program} recover [--show | --cut-damage | --force-new-cluster | --rejoin | --moved] [--yes] [OPTION]...

         recover works on the raft_dir of a node that is not running. Without --yes it only shows what it would do.
         It never deletes files, but moves them to a folder in raft_dir.

           recover --show               show what the data contains and what is damaged
           recover --cut-damage         for a single node: continue with the data before the damage
           recover --force-new-cluster  if a majority is lost for good: continue with only this node. Other nodes
                                        can then join it. If this node's data is damaged, add --cut-damage
           recover --rejoin             move this node's data away, so that it can join a cluster as a new node
           recover --moved              if a move waits for a node that is lost: let this node vote at once
           recover --wait               do nothing until stopped, so that you can run recover in this container

         Each OPTION is one of the server, such as --conf FILE.

         """.ReplaceLineEndings("\n");

    public static string SettingsHelp(string program)
    {
        var text = new StringBuilder(
            $"""
             {program} [--conf FILE] [--KEY VALUE | --KEY=VALUE]...

             These are all settings with their defaults. You can also put them into the configuration file (peer.self
             is the key self in the section [peer]) or into environment variables (XCRON_HTTP_PORT for http_port,
             XCRON_PEER__SELF for peer.self). The command line overrides the environment, and the environment overrides
             the file. Separate the items of a list by commas: a:8899,b:8899.


             """.ReplaceLineEndings("\n"));
        foreach (var key in Settings.All)
        {
            text.Append("  ").Append(key.Option).Append(' ').Append(AsArgument(key.DefaultToml)).Append('\n');
            AppendWrapped(text, "      ", ProgramName.PutInto(DocOf(key), program));
        }

        return text.ToString();
    }

    /// <summary>The content of xcron.toml at the root of the repository.</summary>
    public static string DefaultFile()
    {
        var text = new StringBuilder();
        AppendWrapped(
            text,
            "# ",
            "The configuration of an xcron node. This file has every key with its default value, so you can leave out "
            + "any of them. If a key is unknown or a value is wrong, xcron does not start. Environment variables "
            + "(XCRON_HTTP_PORT, XCRON_PEER__SELF) override this file, and the command line (--http_port 8001) "
            + "overrides both.");
        var section = "";
        foreach (var key in Settings.All)
        {
            text.Append('\n');
            if (key.Section != section)
            {
                section = key.Section;
                text.Append('[').Append(section).Append("]\n");
            }

            AppendWrapped(text, "# ", DocOf(key));
            text.Append(key.Name).Append(" = ").Append(key.DefaultToml).Append('\n');
        }

        return text.ToString();
    }

    /// <summary>
    /// Converts a TOML value to the command line's form: items of a list separated by commas, text without quotes.
    /// </summary>
    private static string AsArgument(string toml)
    {
        var argument = toml.Trim('[', ']').Replace("\"", "").Replace(", ", ",");
        return argument.Length == 0 ? "\"\"" : argument;
    }

    private static string DocOf(ConfigurationKey key) =>
        $"{key.Doc} {(key.IsReloadable ? ReloadOf(key) : "")}Allowed: {key.Expectation}.";

    private static string ReloadOf(ConfigurationKey key) =>
        key.DefaultToml.StartsWith('[') ? $"{Reloads}, unless it makes the list empty. "
        : key == Settings.SharedSecret ? $"{Reloads}, unless it leaves no password. "
        : $"{Reloads}. ";

    private static void AppendWrapped(StringBuilder text, string indent, string sentences)
    {
        var column = 0;
        foreach (var word in sentences.Split(' '))
        {
            if (column > 0 && column + 1 + word.Length > Columns)
            {
                text.Append('\n');
                column = 0;
            }

            text.Append(column == 0 ? indent : " ").Append(word);
            column += (column == 0 ? indent.Length : 1) + word.Length;
        }

        text.Append('\n');
    }
}
