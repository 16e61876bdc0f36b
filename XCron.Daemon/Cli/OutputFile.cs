using System.CommandLine;
using XCron.Daemon.Platform.Files;

namespace XCron.Daemon.Cli;

/// <summary>
/// The option --output of the commands that print a file. PowerShell's "&gt;" decodes the output with the code page of
/// its console, which garbles all text that is not ASCII.
/// </summary>
internal static class OutputFile
{
    public static readonly Option<string> Option =
        Options.Text("--output", "FILE", "Write to this file in UTF-8, and not to the terminal");

    /// <summary>Only a command that succeeds writes the file. A new one is private, as it can have secrets.</summary>
    /// <returns>The exit code.</returns>
    public static async Task<int> WriteAsync(string path, Func<Stream, Task<int>> run)
    {
        var folder = path.Length == 0 ? null : Path.GetDirectoryName(Path.GetFullPath(path));
        if (Directory.Exists(path) || !Directory.Exists(folder))
            throw CommandException.Usage($"--output is \"{path}\"; must name a file in a folder that exists");

        var temporary = Path.Join(Path.GetTempPath(), $"xcron-output-{Guid.NewGuid():N}.tmp");
        try
        {
            int exitCode;
            await using (var file = PrivateFiles.Create(temporary))
                exitCode = await run(file);
            if (exitCode != ExitCode.Ok)
                return exitCode;

            // A file that exists is written and not replaced, because it can be a link or a device.
            await using var written = File.OpenRead(temporary);
            await using var target = PrivateFiles.Overwrite(path);
            await written.CopyToAsync(target);
            return exitCode;
        }
        finally
        {
            File.Delete(temporary);
        }
    }
}
